/* mutant: defences that one test build can be told to leave out, one at a time, to show that a test notices.
 *
 * Only under -DMUTANTS=ON: ENFILADE_MUTANT=NAME in the environment then names what is out (tests/attacks/ATTACKS.md has
 * the list; several with commas between them). A value that begins with "/" is a symbolic link whose target says it: so
 * it can change while the program runs. In every other build mutant() is the constant false, and neither names nor
 * variable are in the program. */
#ifndef ENFILADE_BASE_MUTANT_H
#define ENFILADE_BASE_MUTANT_H

#ifdef MUTANTS
bool mutant(const char *name);
#else
#define mutant(name) false
#endif

#endif
