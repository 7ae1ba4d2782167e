/*
 * rule_limits.h - the sizes of the buffers for the texts of rules.def, each with its NUL.
 *
 * A member's status carries its rule's text as a WORDS field, so RULE_TEXT_MAX is not part of any
 * format: an agent with a smaller buffer decodes the status, and shortens the text. Texts that are
 * stored in Raft's log or in a snapshot have the fixed size HA_WHY_MAX (store/state/state.h).
 *
 * tests/unit/core/test_rule_texts.c checks that every rule fits.
 */
#ifndef HA_CORE_RULE_LIMITS_H
#define HA_CORE_RULE_LIMITS_H

#define RULE_TEXT_MAX 400      /* a rule's text with its values filled in */
#define RULE_CAUSE_MAX 160     /* a cause that Hawser words itself, as the last value of a rule */
#define RULE_TO_DO_MAX 400     /* a rule's advice */
#define RULE_TEXT_OLDER_MAX 80 /* RULE_TEXT_MAX of the releases up to 0.5.0 */

#endif
