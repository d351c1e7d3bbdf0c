/* base/codec/crc32c.h: CRC-32C (Castagnoli), the checksum of Tessera's files and of the messages
 * between nodes. */
#ifndef BASE_CRC32C_H
#define BASE_CRC32C_H

#include "base/bytes.h"

/* Extends a checksum by these bytes. Pass 0 as `crc` for the first bytes, and the previous result
 * afterwards. */
uint32_t crc32c(uint32_t crc, struct slice bytes);
/* Does the same for the CRC-32 of zip and Ethernet. */
uint32_t crc32_of_zip(uint32_t crc, struct slice bytes);

#endif
