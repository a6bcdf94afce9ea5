export { AssertionError, assert, unreachable } from './assert.ts'
export { BufferPool } from './buffer-pool.ts'
export type { ByteSource } from './byte-source.ts'
export type { Clock, Timer } from './clock.ts'
export { crc32c } from './crc32c.ts'
export {
  type DirectoryEntry,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskSpace,
  type DiskWork,
  makeDurableDirectory,
  mayBeInUse,
  type OpenOptions,
  parentOf,
  readWhole,
  replaceWhole,
  synced,
  syncedDirectory,
  syncedFile
} from './disk.ts'
export { microtask } from './microtask.ts'
export type { Prng } from './prng.ts'
export type { ReadInto } from './read-into.ts'
export { delayMsAt, isFaultAt, mark, scaledBytes } from './simulation-points.ts'
export { ageMs, skippedMs, type TimeSkip, type TimeSkips } from './time-skips.ts'
export { decodeText, type TextDecoding, TextError, textDecoding } from './user-text.ts'
