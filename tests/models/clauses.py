"""clauses: Horn clauses in TPTP's cnf, and what the attacker of every model can compute."""
import re


class Clauses:
    def __init__(self, title):
        self.lines = ["%% %s" % title]
        self.count = 0

    def rule(self, why, needs, gives):
        """All of `needs` together give each of `gives`."""
        for g in gives:
            self.count += 1
            literals = ["~" + n for n in needs] + ([g] if g else [])
            self.lines.append("cnf(c%d, axiom, (%s)). %% %s" % (self.count, " | ".join(literals), why))

    def knows(self, why, *terms):
        for t in terms:
            self.rule(why, [], [att(t)])

    def makes(self, why, *shapes):
        """The attacker applies public functions: shape (name, arity)."""
        for name, arity in shapes:
            x = ["X%d" % i for i in range(arity)]
            self.rule(why, [att(v) for v in x], [att("%s(%s)" % (name, ",".join(x)))])

    def text(self):
        """The whole model. The attacker can compute every hash that it uses, so none is secret by oversight."""
        hashes = sorted(set(re.findall(r"\b(th_\w+_(\d+))\(", "\n".join(self.lines))))
        self.makes("public hashes", *[(name, int(arity)) for name, arity in hashes])
        return "\n".join(self.lines) + "\n"


def att(term):
    return "att(%s)" % term


def attacker(c):
    c.rule("ECDH is symmetric", [], ["dh(X,Y) = dh(Y,X)"])
    c.makes("public functions", ("pk", 1), ("kdf", 2), ("kw", 2), ("h", 1), ("sign", 2), ("cbc", 2))
    c.rule("ECDH with an own exponent", [att("X"), att("pk(Y)")], [att("dh(X,Y)")])
    c.rule("unwrap", [att("kw(M,K)"), att("K")], [att("M")])
    c.rule("signatures hide nothing", [att("sign(M,K)")], [att("M")])
    c.knows("own exponents and names", "own(X)", "none", "st1", "st2", "st3", "n1", "n2", "n3", "m", "grant", "deny")
