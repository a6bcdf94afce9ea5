// Resolves how to reach a bucket from the store's URL, the environment and AWS's profile files.
import { readFile } from 'node:fs/promises'
import { parseKnownFiles } from '@smithy/core/config'
import { StoreError, type StoreOptions } from '../object-store.ts'
import { type Addressing, parseEndpoint, REGION, type S3Location } from './store-url.ts'

const DEFAULT_REGION = 'us-east-1'
const CREDENTIAL_VARIABLES = ['AWS_ACCESS_KEY_ID', 'AWS_WEB_IDENTITY_TOKEN_FILE']

export type Environment = Readonly<Record<string, string | undefined>>

/** The options of Node's HTTP agents, for requests to the store and for credential requests. */
export interface AgentOptions {
  readonly ca?: Buffer
  readonly proxyEnv?: Environment
}

export interface S3Config {
  /** Undefined for AWS. */
  readonly endpoint: URL | undefined
  readonly addressing: Addressing | undefined
  readonly region: string
  /** If false, the client switches to the region that the store reports for the bucket. */
  readonly isRegionFixed: boolean
  readonly agent: AgentOptions
  /** For error messages: the profile that supplied the endpoint, or why a profile is ignored. */
  readonly note: string | undefined
}

/** A configured value, and where it comes from for error messages. */
interface Setting {
  readonly value: string
  readonly source: string
}

type Profile = Partial<Record<'endpoint' | 'region' | 'addressing' | 'caFile', Setting | undefined>>

/**
 * The order of precedence is: the URL's parameters, a profile that the URL names, the environment, and the profile of
 * AWS_PROFILE or the default one. Rejects with a `misconfigured` StoreError.
 */
export async function resolveS3Config(
  location: S3Location,
  env: Environment,
  options: StoreOptions = {}
): Promise<S3Config> {
  // The default profile may belong to another tool and another service than the credentials in the environment.
  const defaultName = CREDENTIAL_VARIABLES.some(variable => env[variable]) ? undefined : 'default'
  const name = location.profile ?? (env['AWS_PROFILE'] || defaultName)
  if (name === undefined) return configOf(location, env, {})
  try {
    const profile = await readProfile(name, location, env)
    if (location.profile !== undefined || options.ignoresImplicitProfile !== true)
      return await configOf(location, env, profile)
    const note = `this cluster takes only credentials from the AWS profile ${name}, unless the URL has profile=${name}`
    return { ...(await configOf(location, env, {})), ...(Object.values(profile).some(Boolean) && { note }) }
  } catch (error) {
    if (location.profile !== undefined) throw error
    // A profile that the URL does not name must not keep a broker from starting.
    const note = `the configuration of the AWS profile ${name} is ignored: ${(error as Error).message}`
    return { ...(await configOf(location, env, {})), note }
  }
}

async function configOf(location: S3Location, env: Environment, profile: Profile): Promise<S3Config> {
  const isProfileInUrl = location.profile !== undefined
  const choose = (fromProfile: Setting | undefined, ...variables: string[]): Setting | undefined => {
    const fromEnv = variables.map(name => settingOf(env[name], name)).find(setting => setting !== undefined)
    return isProfileInUrl ? (fromProfile ?? fromEnv) : (fromEnv ?? fromProfile)
  }
  const endpoint =
    settingOf(location.endpoint?.href, 'the URL') ?? choose(profile.endpoint, 'AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL')
  const region = settingOf(location.region, 'the URL') ?? choose(profile.region, 'AWS_REGION', 'AWS_DEFAULT_REGION')
  if (region !== undefined && !REGION.test(region.value))
    throw new StoreError('misconfigured', `${region.source} must be a region such as eu-west-1`)
  // The default profile's CA and addressing style describe its own endpoint, and could break another one.
  const endpointProfile = isProfileInUrl || endpoint === profile.endpoint ? profile : undefined
  const caFile = choose(endpointProfile?.caFile, 'AWS_CA_BUNDLE')
  const config: S3Config = {
    endpoint: endpoint && parseEndpoint(endpoint.value, endpoint.source),
    addressing: location.addressing ?? parseAddressing(endpointProfile?.addressing),
    region: region?.value ?? DEFAULT_REGION,
    // One profile often serves buckets in several regions.
    isRegionFixed: region !== undefined && region !== profile.region,
    agent: { ...(caFile && { ca: await readCa(caFile) }), ...(env['NODE_USE_ENV_PROXY'] === '1' && { proxyEnv: env }) },
    note: endpoint && endpoint === profile.endpoint ? `the endpoint comes from ${endpoint.source}` : undefined
  }
  // Throws if the addressing style does not fit the endpoint.
  bucketAddress(location.bucket, config.region, config.endpoint, config.addressing)
  return config
}

/** A bucket's endpoint and base path. Throws a `misconfigured` StoreError. */
export function bucketAddress(
  bucket: string,
  region: string,
  customEndpoint?: URL,
  addressing?: Addressing
): { endpoint: URL; path: string } {
  const endpoint =
    customEndpoint ?? new URL(`https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`)
  const path = endpoint.pathname.replace(/\/+$/, '')
  // A custom endpoint may have no wildcard DNS name, and AWS's wildcard certificate does not match a bucket with dots.
  const defaultAddressing = customEndpoint === undefined && /^[a-z\d-]{3,63}$/.test(bucket) ? 'virtual' : 'path'
  if ((addressing ?? defaultAddressing) === 'path') return { endpoint, path: `${path}/${bucket}` }
  // Parsing fails if the endpoint is an IP address.
  const virtualHost = URL.parse(`${endpoint.protocol}//${bucket}.${endpoint.host}`)
  if (virtualHost?.host.startsWith(bucket)) return { endpoint: virtualHost, path }
  const problem = 'virtual-host addressing needs an endpoint with a DNS name, and a lowercase bucket name'
  throw new StoreError('misconfigured', `${problem}. Put addressing=path in the URL`)
}

/** The SDK locates the profile files with `process.env`, as it does for the profile's credentials. */
async function readProfile(name: string, location: S3Location, env: Environment): Promise<Profile> {
  const sections = await parseKnownFiles({ ignoreCache: true })
  if (location.profile !== undefined && !Object.hasOwn(sections, name)) {
    const remedy = 'Add it to ~/.aws/config or the file in AWS_CONFIG_FILE, and check that the file is readable'
    throw new StoreError('misconfigured', `the AWS profile ${name} was not found. ${remedy}`)
  }
  const read = (key: string, section = name): Setting | undefined =>
    settingOf(sections[section]?.[key], `${key} of the AWS profile ${name}`)
  const services = read('services')
  if (services !== undefined && sections[`services.${services.value}`] === undefined)
    throw new StoreError('misconfigured', `the AWS profile ${name} needs the section [services ${services.value}]`)
  const endpoint = (services && read('s3.endpoint_url', `services.${services.value}`)) ?? read('endpoint_url')
  const ignoresEndpoint = env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] || read('ignore_configured_endpoint_urls')?.value
  return {
    endpoint: ignoresEndpoint?.toLowerCase() === 'true' ? undefined : endpoint,
    region: read('region'),
    addressing: read('s3.addressing_style'),
    caFile: read('ca_bundle')
  }
}

function settingOf(value: string | undefined, source: string): Setting | undefined {
  return value ? { value, source } : undefined
}

function parseAddressing(style: Setting | undefined): Addressing | undefined {
  if (style === undefined || style.value === 'auto') return undefined
  if (style.value === 'path' || style.value === 'virtual') return style.value
  throw new StoreError('misconfigured', `${style.source} must be auto, path or virtual`)
}

function readCa({ value: file, source }: Setting): Promise<Buffer> {
  return readFile(file).catch(({ code }: NodeJS.ErrnoException) => {
    throw new StoreError('misconfigured', `${source} names ${file}, which cannot be read (${code})`)
  })
}
