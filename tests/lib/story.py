# story: turns the steps of a test class, which depend on each other, into one case.
"""    @story
    class Upgrade(unittest.TestCase):
        def step_1_the_old_release_stores_a_secret(self): ...
        def step_2_the_new_release_opens_it(self): ...

The steps run in the order of their names, each with setUp and tearDown and with its own line in the output. The story ends at the first
step that fails. `-k TEXT` runs it from its start to the last step whose full name, such as Upgrade.step_1_…, contains the text."""
import sys


def select(prefix, steps):
    """Returns the name of the story's case, and the steps that the command line asks for. The name is one that -k matches."""
    texts = [text for option, text in zip(sys.argv, sys.argv[1:]) if option == "-k"]
    wanted = [step for step in steps if any(text in prefix + step for text in texts)]
    if not wanted:
        return "test_story", steps
    return f"test_until_{prefix}{wanted[-1]}", steps[:steps.index(wanted[-1]) + 1]


def story(cls):
    assert not any(name.startswith("test") for name in dir(cls)), f"{cls.__name__} is a story, so it has steps and no cases"
    case, steps = select(f"{cls.__module__}.{cls.__qualname__}.", [name for name in dir(cls) if name.startswith("step_")])
    assert steps, f"{cls.__name__} has no steps"
    run_step = cls.run

    def run(_, result):
        fault_count = len(result.failures) + len(result.errors)
        for step in steps:
            run_step(cls(step), result)
            if len(result.failures) + len(result.errors) > fault_count:
                break
        return result

    setattr(cls, case, lambda _: None)  # so that unittest finds the class
    cls.run = run
    return cls
