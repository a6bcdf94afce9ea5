// Releases large temporary buffers: at once, or by reporting them to a thread that owns its GC.

const FREED_BYTES_MIN = 16 * 1024

let listener: ((bytes: number) => void) | null = null

/** Reports buffers of `bytes` in total that are unreachable now, or will be when the current work ends. */
export function reportGarbage(bytes: number): void {
  listener?.(bytes)
}

/** Sets this thread's only listener. Without one, as in an application that uses the client, reports have no effect. */
export function setGarbageListener(onGarbage: ((bytes: number) => void) | null): void {
  listener = onGarbage
}

/**
 * Frees a buffer now, unless it is small or shares its memory. It and all views of it become empty, and no I/O may
 * still use them. Left to the GC, the buffers of a busy HTTP gateway would take several times its memory budget.
 */
export function freeBuffer({ buffer, length }: Buffer): void {
  if (length >= FREED_BYTES_MIN && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0)
}
