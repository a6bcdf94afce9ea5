// Checks bearer tokens against those in the settings and in the token file.
import { createHash, timingSafeEqual } from 'node:crypto'
import { type Clock, type Disk, DiskError, decodeText, TextError } from '@streambus/base'

const FILE_BYTES_MAX = 64 * 1024
/** How often the token file is reloaded. */
const REREAD_MS = 5_000

export interface TokensOptions {
  readonly listed: readonly string[]
  /** A file with further tokens, one per line. Empty lines and lines that begin with # are ignored. */
  readonly filePath: string | null
  /** The syntax of a valid token. */
  readonly format: { readonly pattern: RegExp; readonly allowed: string }
  readonly disk: Disk
  readonly clock: Clock
  /** Called when reloading the file fails. None of its tokens is accepted then. */
  readonly onProblem: (problem: string) => void
}

interface TokenDigest {
  readonly digest: Buffer
  /** Identifies the token without revealing it: `admin.tokens 1`, `admin.tokens.file line 3`. */
  readonly location: string
}

/** The bearer tokens of the admin port. Tokens are compared by digest, and never appear in logs or errors. */
export class Tokens {
  readonly #options: TokensOptions
  readonly #configTokens: readonly TokenDigest[]
  #fileTokens: readonly TokenDigest[] = []
  #readMs = Number.NEGATIVE_INFINITY

  constructor(options: TokensOptions) {
    this.#options = options
    this.#configTokens = options.listed.map((token, i) => ({
      digest: digest(token),
      location: `admin.tokens ${i + 1}`
    }))
  }

  /** Whether any token or token file is configured. */
  get isConfigured(): boolean {
    return this.#configTokens.length > 0 || this.#options.filePath !== null
  }

  /** Loads the token file at startup. Returns a message for the operator if it is unusable, otherwise null. */
  problem(): string | null {
    const { filePath } = this.#options
    return filePath === null ? null : this.#loadFile(filePath)
  }

  accepts(authorization: string | undefined): boolean {
    return this.locationOf(authorization) !== null
  }

  /** Where the presented token is configured; null if it is invalid. The comparison takes constant time. */
  locationOf(authorization: string | undefined): string | null {
    const token = /^Bearer +(\S+)$/i.exec(authorization ?? '')?.[1]
    this.#reloadIfDue()
    const presentedDigest = digest(token ?? '')
    let location: string | null = null
    for (const entry of [...this.#configTokens, ...this.#fileTokens]) {
      location = timingSafeEqual(entry.digest, presentedDigest) ? entry.location : location
    }
    return location
  }

  #reloadIfDue(): void {
    const { filePath, clock, onProblem } = this.#options
    if (filePath === null || clock.monotonicMs() - this.#readMs < REREAD_MS) return
    const problem = this.#loadFile(filePath)
    if (problem !== null) onProblem(problem)
  }

  /** Loads the token file. On failure it returns the problem, and the file counts as empty. */
  #loadFile(path: string): string | null {
    this.#readMs = this.#options.clock.monotonicMs()
    this.#fileTokens = []
    const { disk, format } = this.#options
    const content = readText(disk, path)
    if ('problem' in content) return `admin.tokens.file ${path} ${content.problem}`
    const lines = content.text.split(/\r\n?|\n/).map(line => line.trim())
    const invalidIndex = lines.findIndex(line => isToken(line) && !format.pattern.test(line))
    if (invalidIndex >= 0) return `admin.tokens.file ${path}: line ${invalidIndex + 1} must be ${format.allowed}`
    this.#fileTokens = lines.flatMap((line, i) =>
      isToken(line) ? [{ digest: digest(line), location: `admin.tokens.file line ${i + 1}` }] : []
    )
    return null
  }
}

function isToken(line: string): boolean {
  return line !== '' && !line.startsWith('#')
}

function readText(disk: Disk, path: string): { readonly text: string } | { readonly problem: string } {
  try {
    const file = disk.open(path, { readOnly: true })
    try {
      const sizeBytes = file.sizeBytes()
      if (sizeBytes > FILE_BYTES_MAX) return { problem: `has ${sizeBytes} bytes; the limit is ${FILE_BYTES_MAX}` }
      const bytes = Buffer.alloc(sizeBytes)
      return { text: textOf(bytes.subarray(0, file.read(bytes, 0))) }
    } finally {
      file.close()
    }
  } catch (error) {
    if (error instanceof DiskError) return { problem: `cannot be read (${error.code}): check path and permissions` }
    throw error
  }
}

/** Falls back to Latin-1: the file's comments may use any encoding, and a decoding error could reveal a token. */
function textOf(bytes: Buffer): string {
  try {
    return decodeText(bytes)
  } catch (error) {
    if (error instanceof TextError) return bytes.toString('latin1')
    throw error
  }
}

function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest()
}
