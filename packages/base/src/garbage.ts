// Lets code report large temporary buffers, so that a thread that owns its GC can release their memory.

let listener: ((bytes: number) => void) | null = null

/** Reports buffers of `bytes` in total that are unreachable now, or will be when the current work ends. */
export function reportGarbage(bytes: number): void {
  listener?.(bytes)
}

/** Sets this thread's only listener. Without one, as in an application that uses the client, reports have no effect. */
export function setGarbageListener(onGarbage: ((bytes: number) => void) | null): void {
  listener = onGarbage
}
