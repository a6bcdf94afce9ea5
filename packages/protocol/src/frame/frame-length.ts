// Checks the length in front of a frame, and recognises other protocols by it.
/** A frame has an invalid length prefix. The connection must be closed, because the stream cannot be resynchronized. */
export class FrameError extends Error {
  override readonly name = 'FrameError'
  readonly length: number

  constructor(length: number, lengthMax: number) {
    super(`frame length ${length} is not within 1 … ${lengthMax} bytes${hint(length)}`)
    this.length = length
  }
}

const HTTP_METHODS = ['GET ', 'HEAD', 'POST', 'PUT ', 'DELE', 'OPTI', 'PATC', 'CONN', 'HTTP']

/** Recognizes HTTP or TLS bytes that were read as a length prefix. */
function hint(length: number): string {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(length)
  if (HTTP_METHODS.includes(bytes.toString('latin1'))) return ': the peer speaks HTTP, which belongs on the admin port'
  return bytes[0] === 0x16 && bytes[1] === 0x03 ? ': the peer speaks TLS, this port does not' : ''
}

/** The size of a frame's length prefix, which the length does not include. */
export const FRAME_LENGTH_BYTES = 4

/** Call as soon as the length prefix has arrived, before allocating or waiting for the body. */
export function checkFrameLength(length: number, lengthMax: number): void {
  if (length <= 0 || length > lengthMax) throw new FrameError(length, lengthMax)
}
