"""Helps tests to encode the messages that daemons exchange (wire/message.h)."""

from releases import LOWEST_LEVEL

WIRE_VERSION = LOWEST_LEVEL


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def sized(data):
    size = len(data)
    return (bytes([size]) if size < 128 else bytes([size & 127 | 128, size >> 7])) + data
