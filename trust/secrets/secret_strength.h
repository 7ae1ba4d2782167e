/*
 * secret_strength.h - how hard a secret is to guess, at best.
 *
 * No program can see whether a text is random. This one sees what is certainly not: short texts,
 * repetitions, runs such as "12345", and the words that every list of guesses begins with. Pure.
 */
#ifndef HA_NET_SECRET_STRENGTH_H
#define HA_NET_SECRET_STRENGTH_H

/* An estimate in bits. */
unsigned secret_strength_bits(const char *text);

#endif
