// Adds and checks the checksum on the last line of small text files.
import { crc32c } from '@streambus/base'

const PREFIX = '# crc32c '
const LINE = /^# crc32c ([0-9a-f]{8})\n$/
const LINE_BYTES = PREFIX.length + 9

/**
 * Appends the line `# crc32c <8 hex digits>`, which covers all preceding bytes. The offsets in small text files decide
 * what is deleted, truncated or compacted, so a flipped bit must be detected. Kafka's tools reject the extra line, and
 * must not be run on these files.
 */
export function withChecksumLine(text: string): string {
  const crc = crc32c(Buffer.from(text)).toString(16).padStart(8, '0')
  return `${text}${PREFIX}${crc}\n`
}

/**
 * Separates the text from its checksum line; `problem` is null if the checksum matches. A file without the line is also
 * invalid, because a flipped bit may have made the line unrecognizable.
 */
export function splitChecksumLine(bytes: Buffer): {
  readonly text: string
  readonly problem: string | null
  readonly hasLine: boolean
} {
  const at = bytes.length - LINE_BYTES
  const line = LINE.exec(bytes.toString('latin1', Math.max(0, at)))
  if (line === null) {
    const problem = `it does not end with a line "${PREFIX}<8 hex digits>": corrupt, or written by another version`
    return { text: bytes.toString('utf8'), problem, hasLine: false }
  }
  const crc = crc32c(bytes.subarray(0, at)).toString(16).padStart(8, '0')
  const problem = crc === line[1] ? null : `its CRC-32C is ${crc}, but its last line has ${line[1]}: it is corrupt`
  return { text: bytes.toString('utf8', 0, at), problem, hasLine: true }
}
