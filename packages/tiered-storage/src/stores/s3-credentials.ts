// Finds AWS credentials: the keys in the environment, or else the AWS SDK's provider chain, which is loaded on demand.
import { StoreError } from '../object-store.ts'
import type { RequestOptions } from './requests.ts'

/** Temporary credentials are refreshed this long before they expire, and others this often. */
const REFRESH_MS = 5 * 60_000
/** A lookup that failed or hangs is not repeated sooner while the previous credentials are valid. */
const RETRY_MS = 10_000

export type Environment = Readonly<Record<string, string | undefined>>

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date | undefined
}

export class CredentialSource {
  readonly #clock: RequestOptions['clock']
  readonly #fixed: Credentials | undefined
  #current: Credentials | undefined
  #lookup: Promise<Credentials> | undefined
  #nextLookupMs = Number.NEGATIVE_INFINITY

  /** Throws a `misconfigured` StoreError. */
  constructor(env: Environment, clock: RequestOptions['clock']) {
    this.#clock = clock
    // A Kubernetes Secret made from a file often ends with a newline.
    const read = (name: string): string | undefined => env[name]?.trim() || undefined
    const accessKeyId = read('AWS_ACCESS_KEY_ID')
    const secretAccessKey = read('AWS_SECRET_ACCESS_KEY')
    if (accessKeyId !== undefined && secretAccessKey !== undefined)
      this.#fixed = { accessKeyId, secretAccessKey, sessionToken: read('AWS_SESSION_TOKEN') ?? '' }
    else if (accessKeyId !== secretAccessKey)
      throw new StoreError('misconfigured', 'set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither')
  }

  /** Waits for a lookup only if there are no valid credentials. */
  async get(): Promise<Credentials> {
    if (this.#fixed !== undefined) return this.#fixed
    const current = this.#current
    const isValid = current !== undefined && this.#remainingMs(current) > 0
    const isDue = this.#clock.monotonicMs() >= this.#nextLookupMs
    if (isValid && !isDue) return current
    const lookup = (isDue ? undefined : this.#lookup) ?? this.#refresh()
    return isValid ? current : lookup
  }

  /** Forgets credentials that the store has rejected as expired. False: there cannot be newer ones. */
  discard(): boolean {
    this.#current = undefined
    return this.#fixed === undefined
  }

  #refresh(): Promise<Credentials> {
    this.#nextLookupMs = this.#clock.monotonicMs() + RETRY_MS
    const lookup = lookUp().then(found => {
      const validMs = found.expiration === undefined ? REFRESH_MS : this.#remainingMs(found) - REFRESH_MS
      this.#nextLookupMs = this.#clock.monotonicMs() + Math.max(validMs, RETRY_MS)
      this.#current = found
      if (this.#lookup === lookup) this.#lookup = undefined
      return found
    })
    // A refresh in the background has no caller.
    lookup.catch(() => {})
    this.#lookup = lookup
    return lookup
  }

  #remainingMs({ expiration }: Credentials): number {
    return (expiration?.getTime() ?? Number.POSITIVE_INFINITY) - this.#clock.wallMs()
  }
}

async function lookUp(): Promise<Credentials> {
  try {
    const { defaultProvider } = await import('@aws-sdk/credential-provider-node')
    return await defaultProvider({ ignoreCache: true })()
  } catch (error) {
    // The SDK's message can quote the output of a credential process, so only the error's name is shown.
    const { name, code = name } = error as NodeJS.ErrnoException
    const remedy =
      'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or check the profile, web identity, container or instance role'
    throw new StoreError('denied', `no AWS credentials were found (${code}). ${remedy}`)
  }
}
