/* macros: short names for expressions that occur in most directories. */
#ifndef ENFILADE_BASE_MACROS_H
#define ENFILADE_BASE_MACROS_H

/* The number of elements of an array. The compiler warns if it is given a pointer. */
#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

/* A `struct bytes` of a variable that is not an array. A struct must have no padding. */
#define BYTES_OF_VALUE(value) BYTES(&(value), sizeof(value))

/* The two arguments that print a `struct bytes` with "%.*s". */
#define PRINTF_BYTES(text) (int)(text).len, (const char *)(text).p

#endif
