// Limits the file stores of a process to a part of libuv's thread pool. A call on a hung mount keeps its thread and
// cannot be cancelled, and the broker's own writes and fsyncs need the pool.

const MAX_THREADS = 4
const POOL_SIZE = Number(process.env['UV_THREADPOOL_SIZE']) || 4

let free = Math.min(MAX_THREADS, Math.ceil(POOL_SIZE / 2))
const waiting = new Set<() => void>()

/** `work` must make one file system call at a time. It is dropped if `signal` aborts before its turn. */
export async function withPoolThread<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  if (free > 0) free--
  else await turn(signal)
  try {
    return await work()
  } finally {
    const [next] = waiting
    if (next === undefined) free++
    else {
      waiting.delete(next)
      next()
    }
  }
}

function turn(signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    waiting.add(resolve)
    signal.addEventListener('abort', () => {
      if (waiting.delete(resolve)) reject(signal.reason as Error)
    })
  })
}
