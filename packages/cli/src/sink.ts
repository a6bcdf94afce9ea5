// An output stream with back-pressure that discards writes after its reader closes the pipe.
import { fstatSync, writeSync } from 'node:fs'
import { Writable } from 'node:stream'

const DEFAULT_ROWS = 24
const DEFAULT_COLUMNS = 80
/** A command in a message follows a backquote, a colon, or one of these words. A wrapped line may end inside it. */
const SUGGESTED_COMMAND = /(`|(:|run|see|until) )streambus( |$)|^ *streambus [a-z]/

/**
 * After EPIPE (`… | head`), writes are dropped and `isBroken` is true, which is not an error. Any other write error is
 * available as `failure`.
 */
export class Sink {
  readonly isTty: boolean
  /** Whether the stream is a terminal that supports cursor movement. */
  readonly canRedraw: boolean
  readonly stream: Writable
  /** Whether a line of text has suggested a `streambus` command. */
  hasSuggestedCommand = false
  #failure: NodeJS.ErrnoException | null = null
  #wake: (() => void) | null = null

  /** `terminal` is the value of the TERM environment variable. */
  constructor(stream: Writable, terminal?: string) {
    this.stream = stream
    this.isTty = (stream as { isTTY?: boolean }).isTTY === true
    this.canRedraw = this.isTty && terminal !== 'dumb'
    stream.on('error', (error: NodeJS.ErrnoException) => this.#fail(error))
    stream.on('drain', () => this.#wakeUp())
  }

  /** The current terminal size: 24 × 80 if the terminal reports none, and infinite without a terminal. */
  get size(): { readonly rows: number; readonly columns: number } {
    if (!this.isTty) return { rows: Number.POSITIVE_INFINITY, columns: Number.POSITIVE_INFINITY }
    const { rows, columns } = this.stream as { rows?: number; columns?: number }
    return { rows: rows || DEFAULT_ROWS, columns: columns || DEFAULT_COLUMNS }
  }

  /** Calls `run` whenever the terminal is resized. Returns a function that removes the listener. */
  onResize(run: () => void): () => void {
    this.stream.on('resize', run)
    return () => void this.stream.off('resize', run)
  }

  /** The reader closed the pipe or a write failed; stop producing output. */
  get isBroken(): boolean {
    return this.#failure !== null
  }

  /** The write error; null if the reader merely closed the pipe. */
  get failure(): NodeJS.ErrnoException | null {
    return this.#failure?.code === 'EPIPE' ? null : this.#failure
  }

  /** Returns false if the caller should await `drained` before writing more. */
  write(data: string | Uint8Array): boolean {
    return this.isBroken || this.stream.write(data)
  }

  line(text: string): void {
    this.hasSuggestedCommand ||= SUGGESTED_COMMAND.test(text)
    this.write(`${text}\n`)
  }

  async drained(): Promise<void> {
    if (this.isBroken || !this.stream.writableNeedDrain) return
    await new Promise<void>(resolve => {
      this.#wake = resolve
    })
  }

  /** Resolves when all earlier writes have reached the kernel or failed. */
  async flushed(): Promise<void> {
    if (this.isBroken) return
    await new Promise<void>(resolve => {
      this.stream.write('', error => {
        // The callback sees the error before the stream emits it.
        if (error) this.#fail(error)
        resolve()
      })
    })
  }

  #fail(error: NodeJS.ErrnoException): void {
    this.#failure ??= error
    this.#wakeUp()
  }

  #wakeUp(): void {
    this.#wake?.()
    this.#wake = null
  }
}

/** Writes each chunk completely or fails. Node's own file stream treats a short write on a full disk as complete. */
class FileOutput extends Writable {
  readonly #fd: number

  constructor(fd: number) {
    super()
    this.#fd = fd
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    try {
      for (let at = 0; at < chunk.length;) at += writeSync(this.#fd, chunk, at)
    } catch (error) {
      done(error as Error)
      return
    }
    done()
  }
}

/** A stream for the descriptor of `stream` if that is a file, else `stream` itself. */
export function withCompleteWrites(stream: Writable & { readonly fd: number }): Writable {
  return fstatSync(stream.fd).isFile() ? new FileOutput(stream.fd) : stream
}
