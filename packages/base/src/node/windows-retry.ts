// Retries file operations that fail on Windows while a virus scanner or the search indexer has the file open.

/** libuv's codes for access denied, a sharing violation, and a directory whose files are still being deleted. */
const TRANSIENT_CODES: ReadonlySet<string | undefined> = new Set(['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY'])
/** About one second in total, which is well below a broker's session timeout. */
const DELAYS_MS = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512]

/** Blocks the thread between attempts, because callers rely on renames and deletions being synchronous. */
export function retryTransient<T>(run: () => T, sleep: (ms: number) => void = block): T {
  for (const delayMs of DELAYS_MS) {
    try {
      return run()
    } catch (error) {
      if (!TRANSIENT_CODES.has((error as NodeJS.ErrnoException).code)) throw error
      sleep(delayMs)
    }
  }
  return run()
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}
