// The wire format of floor-server.ts: length-prefixed frames, each with one partition's batch or an acknowledgement.
import net from 'node:net'

export const LENGTH_BYTES = 4

export function connect(port: number): net.Socket {
  return net.connect({ host: '127.0.0.1', port, noDelay: true })
}

/** Calls `receive` once per read, with all the frames that the read completed. */
export function onFrames(socket: net.Socket, receive: (frames: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    let end = 0
    while (end + LENGTH_BYTES <= bytes.length && frameEnd(bytes, end) <= bytes.length) end = frameEnd(bytes, end)
    rest = bytes.subarray(end)
    if (end > 0) receive(bytes.subarray(0, end))
  })
}

export function frameEnd(frames: Buffer, start: number): number {
  return start + LENGTH_BYTES + frames.readUInt32BE(start)
}

/** Acknowledges the first `bytes` bytes of a stream. */
export function acknowledge(socket: net.Socket, bytes: number): void {
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + 8)
  frame.writeDoubleBE(bytes, frame.writeUInt32BE(8))
  socket.write(frame)
}

export function onAcknowledged(socket: net.Socket, receive: (bytes: number) => void): void {
  onFrames(socket, frames => receive(frames.readDoubleBE(frames.length - 8)))
}
