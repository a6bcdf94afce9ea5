// Finds AWS credentials: those of the URL's profile, the keys in the environment, or else the AWS SDK's provider chain.
import { getCACertificates } from 'node:tls'
import type { Clock } from '@streambus/base'
import { StoreError } from '../object-store.ts'
import type { AgentOptions, Environment } from './s3-config.ts'

/** How long before their expiry credentials are refreshed. Also the refresh interval of those without an expiry. */
const REFRESH_MS = 5 * 60_000
/** The minimum interval between lookups after one has failed or hung. */
const RETRY_MS = 10_000

interface CredentialOptions {
  readonly env: Environment
  /** The profile that the store's URL names. */
  readonly profile: string | undefined
  readonly agent: AgentOptions
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>
}

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date | undefined
}

export class CredentialSource {
  readonly #options: CredentialOptions
  readonly #clock: CredentialOptions['clock']
  readonly #staticCredentials: Credentials | undefined
  #cachedCredentials: Credentials | undefined
  #lookup: Promise<Credentials> | undefined
  #nextLookupMs = Number.NEGATIVE_INFINITY

  /** Throws a `misconfigured` StoreError. */
  constructor(options: CredentialOptions) {
    const { env, profile, clock } = options
    this.#options = options
    this.#clock = clock
    if (profile !== undefined) return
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
    const lookup = lookUp(this.#options).then(credentials => {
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

/** Loads the SDK's providers on demand, because a deployment with keys in its environment never needs them. */
async function lookUp({ profile, agent }: CredentialOptions): Promise<Credentials> {
  // Keep Node's CAs, because the token service may have a public certificate while the store has a private one.
  const ca = agent.ca && [...getCACertificates(), agent.ca]
  const agentOptions = { ...agent, ca, keepAlive: false }
  const clientConfig = {
    requestHandler: { httpAgent: agentOptions, httpsAgent: agentOptions },
    ...(profile && { profile })
  }
  // The SDK passes only `clientConfig` to SSO, and only `parentClientConfig` to a profile's web identity.
  const init = { ignoreCache: true, clientConfig, parentClientConfig: clientConfig }
  try {
    if (profile === undefined) {
      const { defaultProvider } = await import('@aws-sdk/credential-provider-node')
      return await defaultProvider(init)()
    }
    // The provider chain would fall back to the machine's role, which may have more permissions than the profile.
    const { fromIni } = await import('@aws-sdk/credential-provider-ini')
    return await fromIni({ ...init, profile })()
  } catch (error) {
    // The SDK's message can quote the output of a credential process, so only the error's name is shown.
    const { name, code = name } = error as NodeJS.ErrnoException
    throw new StoreError('denied', `no AWS credentials were found (${code}). ${remedyFor(code, profile)}`)
  }
}

function remedyFor(code: string, profile: string | undefined): string {
  if (/CERT|UNABLE_TO_VERIFY/.test(code))
    return "Check the token service's certificate, and name its CA in AWS_CA_BUNDLE"
  if (profile !== undefined) return `Check the keys or the role of the AWS profile ${profile}`
  return 'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or check the profile, web identity, container or instance role'
}
