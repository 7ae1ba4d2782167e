#include "base/number.h"

bool
number_parse(const char *text, uint64_t max, uint64_t *out)
{
    uint64_t value = 0;

    do {
        const uint64_t digit = (uint64_t)(*text - '0');

        if (digit > 9 || digit > max || value > (max - digit) / 10) {
            return false;
        }
        value = value * 10 + digit;
    } while (*++text != '\0');
    *out = value;
    return true;
}
