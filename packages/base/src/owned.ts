// Copies for values that outlive their request, so that they keep no larger buffer or string alive.

/** `Buffer.from` would cut a small copy from a 64 KiB block of Node's pool, and keep the whole block alive. */
export function ownBytes(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}

/** In V8, a substring keeps its whole original alive. A lone surrogate becomes U+FFFD. */
export function ownText(text: string, lengthMax = text.length): string {
  return Buffer.from(text.slice(0, lengthMax)).toString()
}
