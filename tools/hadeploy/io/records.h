/*
 * records.h - what hadeploy and deploy/lib/reader.sh say to each other.
 *
 * hadeploy keeps nothing between two runs, and reaches nothing. Where it lacks a fact, it writes a
 * question. The script adds the answers to the parts of the input, and runs hadeploy again. Only
 * the run that has no question left writes messages and steps.
 */
#ifndef HA_HADEPLOY_RECORDS_H
#define HA_HADEPLOY_RECORDS_H

#include "tools/hadeploy/hadeploy.h"

/* A file that the script has sent along. A NUL follows its text. */
struct part {
    const char *name;
    char *text;
    size_t size;
    bool is_executable;
};

/* The name, size and mode of each with a NUL behind, one more NUL, and then all their texts. */
bool parts_read(const char *at, const char *end);
/* The last one has no name, and is empty. */
const struct part *parts(void);
/* That last one if there is no such part. */
const struct part *part(const char *name);

/* A JSON array of texts. */
#define WORDS(...) words_add(json_array(), (const char *const[]){__VA_ARGS__, NULL})
#define ADD(words, ...) (void)words_add(words, (const char *const[]){__VA_ARGS__, NULL})
json_t *words_add(json_t *words, const char *const *more);

/* How many arguments each function of the script takes. */
#define ANY_NUMBER (-1)
enum {
#define STEP_FUNCTION(name, n_arguments) OF_STEP_##name = (n_arguments),
#define QUESTION_FUNCTION(name, n_arguments) OF_QUESTION_##name = (n_arguments),
#include "tools/hadeploy/steps.def"
};

/* The words of a call. It compiles only if steps.def has that function with so many arguments. */
#define STEP_WORDS(...) CHECKED_CALL(OF_STEP_, __VA_ARGS__, NULL)
#define QUESTION(...) CHECKED_CALL(OF_QUESTION_, __VA_ARGS__, NULL)
#define CHECKED_CALL(kind, name, ...)                                                              \
    ((void)sizeof(char[TAKES(kind##name, ((const char *[]){__VA_ARGS__})) ? 1 : -1]),              \
     words_add(json_array(), (const char *const[]){#name, __VA_ARGS__}))
#define TAKES(n, arguments) ((n) == ANY_NUMBER || (n) + 1 == (int)HA_COUNT_OF(arguments))

#define UNANSWERED (-1)

struct outcome {
    int status; /* the function's exit status, or UNANSWERED */
    const char *text;
    const char *complaint;
};

/* The questions of one run are answered side by side. */
struct outcome ask(const char *key, const json_t *words);
/* The distinct lines of a failed question's standard error, or the cause if it printed none. */
const char *error_of(const struct outcome *answer);
/* Ends this run if a question is open. */
void await_answers(void);

#define STEP(...) step(STEP_WORDS(__VA_ARGS__))
void step(const json_t *words);

/* Drops the messages and steps so far, because the script has had them. */
void records_forget(void);
_Noreturn void records_end(void);

#define DIE(...) (TELL("die " __VA_ARGS__), records_end())
void end_if_faulty(void);

/* That command of deploy/hawser, as the user can type it. */
const char *command_line(const char *command);
/* The command that is running, with one more option. For `init` and `check`, it is `deploy`. */
const char *command_again(const char *option);

#endif
