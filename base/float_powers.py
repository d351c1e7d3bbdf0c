#!/usr/bin/env python3
"""float_powers.py: generates the powers of ten that base/float_digits.c multiplies by, as C source.

Each power is scaled by a power of two so that it has exactly 128 bits, and is then rounded up.
"""
import math
from fractions import Fraction

POWER_MIN, POWER_MAX = -292, 324


def first_bits(power):
    exact = Fraction(10) ** power
    exact *= Fraction(2) ** (128 - exact.numerator.bit_length() + exact.denominator.bit_length())
    return math.ceil(exact / 2 if exact >= 2 ** 128 else exact)


print('#include "base/float_digits.h"')
print(f"const uint64_t float_powers[{POWER_MAX - POWER_MIN + 1}][2] = {{")
for bits in map(first_bits, range(POWER_MIN, POWER_MAX + 1)):
    assert bits.bit_length() == 128
    print(f"    {{{bits >> 64:#x}u, {bits % 2 ** 64:#x}u}},")
print("};")
