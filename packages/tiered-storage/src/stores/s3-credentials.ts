// Finds AWS credentials: the keys in the environment, or else the AWS SDK's provider chain, which is loaded on demand.
import { StoreError } from '../object-store.ts'
import type { RequestOptions } from './requests.ts'

/** How long before their expiry credentials are refreshed. Also the refresh interval of those without an expiry. */
const REFRESH_MS = 5 * 60_000
/** The minimum interval between lookups after one has failed or hung. */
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
  readonly #staticCredentials: Credentials | undefined
  #cachedCredentials: Credentials | undefined
  #lookup: Promise<Credentials> | undefined
  #nextLookupMs = Number.NEGATIVE_INFINITY

  /** Throws a `misconfigured` StoreError. */
  constructor(env: Environment, clock: RequestOptions['clock']) {
    this.#clock = clock
    // Trim the values, because a Kubernetes Secret made from a file often ends with a newline.
    const read = (name: string): string | undefined => env[name]?.trim() || undefined
    const accessKeyId = read('AWS_ACCESS_KEY_ID')
    const secretAccessKey = read('AWS_SECRET_ACCESS_KEY')
    if (accessKeyId !== undefined && secretAccessKey !== undefined)
      this.#staticCredentials = { accessKeyId, secretAccessKey, sessionToken: read('AWS_SESSION_TOKEN') ?? '' }
    else if (accessKeyId !== secretAccessKey)
      throw new StoreError('misconfigured', 'set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither')
  }

  /** Waits for a lookup only if there are no valid credentials. */
  async get(): Promise<Credentials> {
    if (this.#staticCredentials !== undefined) return this.#staticCredentials
    const cachedCredentials = this.#cachedCredentials
    const isValid = cachedCredentials !== undefined && this.#remainingMs(cachedCredentials) > 0
    const isDue = this.#clock.monotonicMs() >= this.#nextLookupMs
    if (isValid && !isDue) return cachedCredentials
    const lookup = (isDue ? undefined : this.#lookup) ?? this.#refresh()
    return isValid ? cachedCredentials : lookup
  }

  /** Discards credentials that the store rejected as expired. Returns false if they cannot be refreshed. */
  discard(): boolean {
    this.#cachedCredentials = undefined
    return this.#staticCredentials === undefined
  }

  #refresh(): Promise<Credentials> {
    this.#nextLookupMs = this.#clock.monotonicMs() + RETRY_MS
    const lookup = lookUp().then(credentials => {
      const validMs = credentials.expiration === undefined ? REFRESH_MS : this.#remainingMs(credentials) - REFRESH_MS
      this.#nextLookupMs = this.#clock.monotonicMs() + Math.max(validMs, RETRY_MS)
      this.#cachedCredentials = credentials
      if (this.#lookup === lookup) this.#lookup = undefined
      return credentials
    })
    // Prevent an unhandled rejection: no caller awaits a background refresh.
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
