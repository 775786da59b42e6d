#include "items/number.h"

#include "base/text/decimal.h"

enum { DIGITS_MAX = 38, EXPONENT_MIN = -130, EXPONENT_MAX = 125 };
enum { SIGN_NEGATIVE = 1, SIGN_ZERO = 2, SIGN_POSITIVE = 3 };
/* A sum has a column for each power of ten that a digit can have, and one for a carry. The highest comes first. */
enum { TOP_POWER = EXPONENT_MAX + 1, COLUMNS = TOP_POWER - (EXPONENT_MIN - DIGITS_MAX) };

#define TOO_PRECISE "Attempting to store more than 38 significant digits in a Number"

struct decimal_number {
    bool is_negative;
    int64_t exponent; /* of the first digit */
    size_t count;     /* 0 for zero; otherwise the first and the last digit are not 0 */
    uint8_t digits[DIGITS_MAX];
};

static const char *encode(const struct decimal_number *number, struct arena *arena, struct view *ret_number) {
    if (number->count == 0) {
        *ret_number = VIEW("\x02");
        return NULL;
    }
    if (number->exponent > EXPONENT_MAX) {
        return "Number overflow. Attempting to store a number with magnitude larger than supported range";
    }
    if (number->exponent < EXPONENT_MIN) {
        return "Number underflow. Attempting to store a number with magnitude smaller than supported range";
    }
    const uint8_t mask = number->is_negative ? 0xff : 0;
    uint8_t *bytes = arena_take(arena, number->count + 3);
    bytes[0] = number->is_negative ? SIGN_NEGATIVE : SIGN_POSITIVE;
    bytes[1] = (uint8_t)(number->exponent - EXPONENT_MIN) ^ mask;
    for (size_t i = 0; i < number->count; i++) {
        bytes[2 + i] = (uint8_t)(number->digits[i] + 1) ^ mask;
    }
    bytes[2 + number->count] = mask;
    *ret_number = view_of(bytes, number->count + 3);
    return NULL;
}

/* Malformed bytes give some number, so that no caller has to check. */
static struct decimal_number decode(struct view bytes) {
    struct decimal_number number = {.count = bytes.size > 3 && bytes.size <= DIGITS_MAX + 3 ? bytes.size - 3 : 0};
    if (number.count > 0) {
        number.is_negative = bytes.data[0] == SIGN_NEGATIVE;
        const uint8_t mask = number.is_negative ? 0xff : 0;
        number.exponent = (bytes.data[1] ^ mask) + EXPONENT_MIN;
        for (size_t i = 0; i < number.count; i++) {
            number.digits[i] = (uint8_t)((uint8_t)((bytes.data[2 + i] ^ mask) - 1) % 10);
        }
    }
    return number;
}

/* ---- text ---- */

static bool is_digit_at(struct view text, size_t at) {
    return at < text.size && text.data[at] >= '0' && text.data[at] <= '9';
}

/* Returns whether it is a minus. */
static bool skip_sign(struct view text, size_t *at) {
    const bool has_sign = *at < text.size && (text.data[*at] == '-' || text.data[*at] == '+');
    return has_sign && text.data[(*at)++] == '-';
}

/* Reads all that follows the digits. An exponent that is far out of range is reduced, but stays out of range. */
static bool parse_exponent(struct view text, size_t at, int64_t *ret_exponent) {
    int64_t exponent = 0;
    if (at < text.size) {
        const bool has_mark = (text.data[at++] | 0x20) == 'e';
        const bool is_negative = skip_sign(text, &at);
        if (!has_mark || !is_digit_at(text, at)) {
            return false;
        }
        for (; is_digit_at(text, at); at++) {
            exponent = exponent > INT32_MAX ? exponent : 10 * exponent + (text.data[at] - '0');
        }
        exponent = is_negative ? -exponent : exponent;
    }
    *ret_exponent = exponent;
    return at == text.size;
}

const char *number_parse(struct view text, struct arena *arena, struct view *ret_number) {
    size_t at = 0;
    struct decimal_number number = {.is_negative = skip_sign(text, &at)};
    int64_t digits = 0;
    int64_t point = -1; /* the number of digits before it */
    int64_t first = -1; /* the first digit that is not 0 */
    for (; is_digit_at(text, at) || (at < text.size && text.data[at] == '.' && point < 0); at++) {
        if (text.data[at] == '.') {
            point = digits;
            continue;
        }
        if (text.data[at] != '0') {
            first = first < 0 ? digits : first;
            number.count = (size_t)(digits - first + 1);
            if (number.count <= DIGITS_MAX) {
                number.digits[number.count - 1] = (uint8_t)(text.data[at] - '0');
            }
        }
        digits++;
    }
    if (digits == 0 || !parse_exponent(text, at, &number.exponent)) {
        return NUMBER_MALFORMED;
    }
    number.exponent += (point < 0 ? digits : point) - first - 1;
    return number.count > DIGITS_MAX ? TOO_PRECISE : encode(&number, arena, ret_number);
}

static uint8_t digit_of_power(const struct decimal_number *number, int64_t power) {
    const int64_t place = number->exponent - power;
    return place >= 0 && place < (int64_t)number->count ? number->digits[place] : 0;
}

struct view number_text(struct view bytes, uint8_t *to) {
    const struct decimal_number number = decode(bytes);
    const int64_t last = number.exponent + 1 - (int64_t)number.count;
    size_t size = 0;
    if (number.is_negative) {
        to[size++] = '-';
    }
    for (int64_t power = number.exponent > 0 ? number.exponent : 0; power >= 0 || power >= last; power--) {
        if (power == -1) {
            to[size++] = '.';
        }
        to[size++] = (uint8_t)('0' + digit_of_power(&number, power));
    }
    return view_of(to, size);
}

/* ---- arithmetic ---- */

static void spread(const struct decimal_number *number, uint8_t columns[COLUMNS]) {
    memset(columns, 0, COLUMNS);
    memcpy(columns + (TOP_POWER - number->exponent), number->digits, number->count);
}

const char *number_add(struct view a, struct view b, bool subtracts, struct arena *arena, struct view *ret_sum) {
    struct decimal_number terms[2] = {decode(a), decode(b)};
    uint8_t columns[2][COLUMNS];
    terms[1].is_negative = terms[1].is_negative != subtracts;
    spread(&terms[0], columns[0]);
    spread(&terms[1], columns[1]);
    const int greater = memcmp(columns[0], columns[1], COLUMNS) < 0 ? 1 : 0;
    const int sign = terms[0].is_negative == terms[1].is_negative ? 1 : -1;
    uint8_t *result = columns[greater];
    size_t first = COLUMNS;
    size_t end = 0;
    int carry = 0;
    for (size_t column = COLUMNS; column-- > 0;) {
        const int digit = result[column] + sign * columns[1 - greater][column] + carry;
        carry = digit < 0 ? -1 : digit / 10;
        result[column] = (uint8_t)(digit - 10 * carry);
        first = result[column] != 0 ? column : first;
        end = end == 0 && result[column] != 0 ? column + 1 : end;
    }
    struct decimal_number sum = {.is_negative = terms[greater].is_negative,
                                 .exponent = TOP_POWER - (int64_t)first,
                                 .count = end > first ? end - first : 0};
    if (sum.count > DIGITS_MAX) {
        return TOO_PRECISE;
    }
    memcpy(sum.digits, result + first, sum.count);
    return encode(&sum, arena, ret_sum);
}

struct view number_of_count(uint64_t count, struct arena *arena) {
    uint8_t text[DECIMAL_BYTES_MOST];
    struct view number = {0};
    (void)number_parse(view_of(text, (size_t)(decimal_store(text, count) - text)), arena, &number);
    return number;
}

bool number_to_count(struct view bytes, uint64_t *ret_count) {
    const struct decimal_number number = decode(bytes);
    if (number.is_negative || number.exponent >= 18) {
        return false;
    }
    *ret_count = 0;
    for (int64_t power = number.exponent; power >= 0; power--) {
        *ret_count = 10 * *ret_count + digit_of_power(&number, power);
    }
    return true;
}

size_t number_size(struct view number) {
    return number.size <= 3 ? 1 : (number.size - 2) / 2 + (number.data[0] == SIGN_NEGATIVE ? 2 : 1);
}
