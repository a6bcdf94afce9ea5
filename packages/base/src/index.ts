export { AssertionError, assert, unreachable } from './assert.ts'
export { firstWhere } from './binary-search.ts'
export { BufferPool } from './buffer-pool.ts'
export type { ByteSource, ReadInto } from './byte-source.ts'
export { ageMs, type Clock, microtask, skippedMs, type Timer, type TimeSkip, type TimeSkips } from './clock.ts'
export { crc32c, shiftCrc32c } from './crc32c.ts'
export {
  type DirectoryEntry,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskSpace,
  type DiskWork,
  type HeldFileWait,
  makeDurableDirectory,
  mayBeInUse,
  type OpenOptions,
  parentOf,
  readWhole,
  replaceWhole,
  synced,
  syncedDirectory,
  syncedFile,
  withFile
} from './disk.ts'
export { durationAmbiguity, durationOf } from './duration-text.ts'
export { directoryFsync, type Fsync, type FsyncWork, fileFsync, fsyncOf, runBlocking } from './fsync-work.ts'
export { freeBuffer, reportGarbage } from './garbage.ts'
export {
  discardFile,
  retryWhileHeld,
  STARTUP_HELD_FILE_WAIT_MS,
  unlessHeld,
  unlessHeldSteps,
  withStartupWait
} from './held-files.ts'
export { loadOnce } from './load-once.ts'
export { checkLevelLibc, requireNapiPackage } from './node/native-module.ts'
export { numberAmbiguity } from './number-text.ts'
export { ownBytes, ownText } from './owned.ts'
export { globsAsPattern, listAsPattern, patternAlternatives, patternAmbiguity } from './pattern-text.ts'
export type { Prng } from './prng.ts'
export { delayMsAt, isFaultAt, mark, scaledBytes } from './simulation-points.ts'
export { decodeText, type TextDecoding, TextError, textDecoding } from './user-text.ts'
