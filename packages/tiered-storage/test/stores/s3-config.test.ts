import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { pipeline } from 'node:stream'
import { makeCertificate } from '@streambus/base/certificates'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MOCK_KEYS, MockS3 } from '../../../../tests/sim/kit/mock-s3.ts'
import type { ObjectStore } from '../../src/object-store.ts'
import { openStore } from '../../src/open-store.ts'
import { probeStore } from '../../src/probe.ts'
import { type Environment, resolveS3Config, type S3Config } from '../../src/stores/s3-config.ts'
import { parseStoreUrl, type S3Location } from '../../src/stores/store-url.ts'

const VALIDITY = { fromMs: Date.now(), days: 1 }
const CA = makeCertificate({ commonName: 'CA', authority: null, ...VALIDITY })
const ROLE = 'arn:aws:iam::000000000000:role/test'
const KEYS = ['aws_access_key_id = profile-key', 'aws_secret_access_key = secret']

function fileWith(...lines: string[]): string {
  const file = path.join(os.tmpdir(), `streambus-${randomUUID()}`)
  writeFileSync(file, lines.join('\n'))
  onTestFinished(() => rmSync(file))
  return file
}

async function tlsMock(host = '127.0.0.1'): Promise<MockS3> {
  const { key, certificate } = makeCertificate({ commonName: 'store', authority: CA, hosts: [host], ...VALIDITY })
  const mock = await new MockS3().start({ key, cert: certificate })
  onTestFinished(() => mock.stop())
  return mock
}

async function tokenService(): Promise<MockS3> {
  const mock = await tlsMock()
  mock.intercept = ({ body }) => {
    const action = new URLSearchParams(String(body)).get('Action')
    const keys = '<AccessKeyId>role-key</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>'
    const credentials = `<Credentials>${keys}<Expiration>2099-01-01T00:00:00Z</Expiration></Credentials>`
    return {
      status: 200,
      body: `<${action}Response><${action}Result>${credentials}</${action}Result></${action}Response>`
    }
  }
  vi.stubEnv('AWS_ENDPOINT_URL_STS', mock.endpoint)
  return mock
}

/** Starts and configures a proxy that connects every host name to loopback. Returns the endpoints of its tunnels. */
async function useProxy(): Promise<Set<string>> {
  const tunnels = new Set<string>()
  const server = http.createServer().on('connect', ({ url = '' }, client) => {
    tunnels.add(`https://${url}`)
    client.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(client, connect(Number(url.split(':')[1]), '127.0.0.1'), client, () => {})
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  for (const name of ['no_proxy', 'NO_PROXY']) vi.stubEnv(name, undefined)
  vi.stubEnv('https_proxy', `http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  vi.stubEnv('NODE_USE_ENV_PROXY', '1')
  return tunnels
}

async function opened(url: string, env: Environment): Promise<ObjectStore> {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  const store = await openStore(url)
  onTestFinished(() => store.close())
  return store
}

function resolved(query: string, env: Environment = {}, ignoresImplicitProfile = false): Promise<S3Config> {
  const profiles = [
    '[default]\nendpoint_url = http://default\nregion = default\ns3 =\n  addressing_style = virtual',
    '[profile old]\nendpoint_url = http://all\nregion = old\nservices = old',
    '[services old]\ns3 =\n  endpoint_url = http://old',
    '[profile bare]\noutput = json',
    '[profile endpoint]\nendpoint_url = host:9000',
    '[profile services]\nservices = typo',
    '[profile region]\nregion = EU (Ireland)',
    '[profile ca]\nca_bundle = /missing',
    '[profile ip]\nendpoint_url = http://127.0.0.1\ns3 =\n  addressing_style = virtual',
    '[profile off]\nendpoint_url = http://off\nignore_configured_endpoint_urls = true'
  ]
  vi.stubEnv('AWS_CONFIG_FILE', fileWith(...profiles))
  return resolveS3Config(parseStoreUrl(`s3://bucket/a?${query}`) as S3Location, env, { ignoresImplicitProfile })
}

const ENV = { AWS_ENDPOINT_URL: 'http://env', AWS_REGION: 'env' }

test.each([
  ['', {}, 'default', false, 'virtual'],
  ['', { AWS_PROFILE: 'old' }, 'old', false, undefined],
  ['', ENV, 'env', true, undefined],
  ['profile=old', { ...ENV, AWS_PROFILE: 'default' }, 'old', false, undefined],
  ['profile=bare', ENV, 'env', true, undefined],
  ['profile=default&endpoint=http://url&region=url&addressing=path', ENV, 'url', true, 'path']
])('?%s with %j takes the endpoint and region from %s', async (query, env, ...expected) => {
  const [source, isRegionFixed, addressing] = expected
  const { endpoint, note: _, ...config } = await resolved(query, env)
  expect([endpoint?.host, config]).toEqual([source, { region: source, isRegionFixed, addressing, agent: {} }])
})

test.each([
  ['typo', 'the AWS profile typo was not found'],
  ['endpoint', 'endpoint_url of the AWS profile endpoint must have the form'],
  ['services', 'needs the section [services typo]']
])('the profile %s is rejected', async (name, message) => {
  await expect(resolved(`profile=${name}`)).rejects.toThrow(message)
})

test.each([MOCK_KEYS, { AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }, { AWS_PROFILE: 'typo' }, { AWS_PROFILE: 'off' }])(
  'with %j, no profile redirects the store',
  async env => {
    expect(await resolved('', env)).toEqual({ region: 'us-east-1', isRegionFixed: false, agent: {} })
  }
)

test.each(['endpoint', 'services', 'region', 'ca', 'ip'])('an invalid AWS_PROFILE is ignored: %s', async name => {
  expect(await resolved('', { AWS_PROFILE: name })).toMatchObject({
    endpoint: undefined,
    note: expect.stringContaining(`the AWS profile ${name} is ignored`)
  })
})

test.each([{}, { AWS_PROFILE: 'old' }])('with %j, only the URL gives an upgraded cluster a profile', async env => {
  const note = expect.stringContaining('unless the URL has profile=')
  expect(await resolved('', env, true)).toEqual({ region: 'us-east-1', isRegionFixed: false, agent: {}, note })
  expect((await resolved('profile=old', env, true)).endpoint?.host).toBe('old')
})

test('an error names the profile that supplied the endpoint', async () => {
  const mock = await tlsMock()
  const env = { AWS_CONFIG_FILE: fileWith('[default]', `endpoint_url = ${mock.endpoint}`, ...KEYS) }
  vi.stubEnv('AWS_CONFIG_FILE', env.AWS_CONFIG_FILE)
  const url = 's3://bucket/a'
  // Check the endpoint first, so that a regression sends no request to AWS.
  expect((await resolveS3Config(parseStoreUrl(url) as S3Location, process.env)).endpoint?.origin).toBe(mock.endpoint)
  await expect((await opened(url, env)).get('a')).rejects.toThrow('from endpoint_url of the AWS profile default')
})

test('two stores of one process use their own keys, endpoints and CAs', async () => {
  const [own, old] = [await new MockS3().start(), await tlsMock()]
  onTestFinished(() => own.stop())
  const profile = [`endpoint_url = ${old.endpoint}`, 'region = old', `ca_bundle = ${fileWith(CA.certificate)}`]
  const env = {
    ...MOCK_KEYS,
    AWS_ENDPOINT_URL: own.endpoint,
    AWS_CONFIG_FILE: fileWith('[profile old]', ...profile),
    AWS_SHARED_CREDENTIALS_FILE: fileWith('[old]', ...KEYS)
  }
  for (const query of ['', '?profile=old']) await probeStore(await opened(`s3://bucket/a${query}`, env), 'x')
  expect(own.requests[0]?.headers.authorization).toMatch(/=mock-access-key\/\d+\/us-east-1\//)
  expect(old.requests[0]?.headers.authorization).toMatch(/=profile-key\/\d+\/old\//)
})

test("a profile without credentials does not fall back to the environment's key or role", async () => {
  const [mock] = [await tlsMock(), await tokenService()]
  const store = await opened(`${mock.url('a')}&profile=old`, {
    ...MOCK_KEYS,
    AWS_CA_BUNDLE: fileWith(CA.certificate),
    AWS_ROLE_ARN: ROLE,
    AWS_WEB_IDENTITY_TOKEN_FILE: fileWith('token'),
    AWS_CONFIG_FILE: fileWith('[profile old]', 'region = old')
  })
  await expect(store.get('a')).rejects.toThrow('Check the keys or the role of the AWS profile old')
})

test('TLS needs the CA and the right host name, and keeps concurrent downloads intact', async () => {
  const [mock, misnamed] = [await tlsMock(), await tlsMock('other.localhost')]
  await expect((await opened(mock.url('a'), MOCK_KEYS)).get('a')).rejects.toThrow('Name its CA in AWS_CA_BUNDLE')
  const env = { AWS_CA_BUNDLE: fileWith(CA.certificate) }
  await expect((await opened(misnamed.url('a'), env)).get('a')).rejects.toThrow('for another host name')
  expect([...mock.requests, ...misnamed.requests]).toEqual([])
  const store = await opened(mock.url('a'), env)
  const roundTrip = async (key: string): Promise<boolean> => {
    const bytes = randomBytes(2 << 20)
    await store.put(key, [bytes])
    return bytes.equals(await store.get(key))
  }
  expect(await Promise.all(['a', 'b', 'c'].map(roundTrip))).toEqual([true, true, true])
})

test('virtual-host addressing puts the bucket in the host name', async () => {
  const [mock] = [await tlsMock('logs.localhost'), await useProxy()]
  const host = `localhost:${new URL(mock.endpoint).port}`
  const env = { ...MOCK_KEYS, AWS_CA_BUNDLE: fileWith(CA.certificate) }
  await probeStore(await opened(`s3://logs/a?endpoint=https://${host}&addressing=virtual`, env), 'x')
  expect(mock.requests[0]).toMatchObject({ key: 'a/probes/x', headers: { host: `logs.${host}` } })
})

test.each(['', '&profile=web', '&profile=role'])('a credential request uses the CA and the proxy: %s', async query => {
  const [mock, sts, tunnels] = [await tlsMock(), await tokenService(), await useProxy()]
  const token = fileWith('token')
  const config = fileWith(
    `[profile web]\nrole_arn = ${ROLE}\nweb_identity_token_file = ${token}`,
    `[profile role]\nrole_arn = ${ROLE}\nsource_profile = keys`,
    '[profile keys]',
    ...KEYS
  )
  const url = `${mock.url('a')}${query}`
  const withoutCa = await opened(url, {
    AWS_ROLE_ARN: ROLE,
    AWS_WEB_IDENTITY_TOKEN_FILE: token,
    AWS_CONFIG_FILE: config
  })
  await expect(withoutCa.get('a')).rejects.toThrow("Check the token service's certificate")
  await probeStore(await opened(url, { AWS_CA_BUNDLE: fileWith(CA.certificate) }), 'x')
  expect(mock.requests[0]?.headers.authorization).toContain('=role-key/')
  expect([...tunnels]).toEqual([sts.endpoint, mock.endpoint])
})
