// Checks that the docs quote the errors that clients print when TLS or authentication fails.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { type CertificateOptions, makeCertificate } from '@streambus/base/certificates'
import { startBroker, type TempDir, tempDir } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from './run.ts'
import { hasJava, kafkaClasspath, NO_KAFKA } from './runtimes.ts'

const DOCS = path.resolve(import.meta.dirname, '../../../docs/SECURITY.md')
const PASSWORD = 'right'

interface Visit {
  readonly bootstrap: string
  readonly ca: string
  readonly password: string
}

/** Returns a client's output when it lists topics, or the reason to skip the client. */
type RunClient = (visit: Visit) => Promise<string | { readonly skip: string }>

const kcat: RunClient = async ({ bootstrap, ca, password }) => {
  if ((await run('kcat', ['-V'])).code !== 0) return { skip: 'kcat is not on the PATH' }
  const settings = ['security.protocol=SASL_SSL', `ssl.ca.location=${ca}`, 'sasl.mechanism=PLAIN', 'sasl.username=ann']
  const options = [...settings, `sasl.password=${password}`].flatMap(text => ['-X', text])
  return (await run('kcat', ['-b', bootstrap, ...options, '-L', '-m', '3'])).stderr
}

const kafkaJs: RunClient = async ({ bootstrap, ca, password }) => {
  const admin = new Kafka({
    brokers: [bootstrap],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    ssl: { ca: readFileSync(ca, 'utf8') },
    sasl: { mechanism: 'plain', username: 'ann', password }
  }).admin()
  const output = await admin.connect().then(
    () => 'connected',
    (error: Error) => error.message
  )
  await admin.disconnect()
  return output
}

const java: RunClient = async ({ bootstrap, ca, password }) => {
  const classpath = await kafkaClasspath()
  if (classpath === null || !(await hasJava())) return { skip: NO_KAFKA }
  const settings = `${ca}.properties`
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule'
  writeFileSync(
    settings,
    `security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=${module} required username="ann" password="${password}";
ssl.truststore.type=PEM
ssl.truststore.location=${ca}
`
  )
  const where = ['--bootstrap-server', bootstrap, '--command-config', settings, '--list']
  const { stdout, stderr } = await run('java', ['-cp', classpath, 'org.apache.kafka.tools.TopicCommand', ...where])
  return stdout.toString() + stderr
}

const fromMs = Date.now()
const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs, days: 10 })
const others = makeCertificate({ commonName: 'others', authority: null, fromMs, days: 10 })
let directory: TempDir
const fileOf = (name: string): string => path.join(directory.path, name)
beforeAll(() => {
  directory = tempDir('refused')
  writeFileSync(fileOf('ca.pem'), authority.certificate)
  writeFileSync(fileOf('others.pem'), others.certificate)
})
afterAll(() => directory.remove())

/** The client errors that the docs quote for a cause. */
function quoted(why: string): readonly string[] {
  const row = readFileSync(DOCS, 'utf8')
    .split('\n')
    .find(line => line.startsWith(`| ${why}`))
  const cell = row?.split(' | ')[1] ?? ''
  return [...cell.matchAll(/`([^`]+)`/g)].map(([, text = '']) => text)
}

const CAUSES: readonly (readonly [string, Partial<CertificateOptions>, Partial<Visit>])[] = [
  ['wrong username or password', {}, { password: 'wrong' }],
  ['the client lacks the CA', {}, { ca: 'others.pem' }],
  ['the certificate has expired', { days: -0.5 }, {}],
  ['host name verification fails', { hosts: ['b.example'] }, {}]
]

test.each(CAUSES)(
  '%s',
  async (why, overrides, { ca = 'ca.pem', password = PASSWORD }) => {
    const own = makeCertificate({
      commonName: 'b',
      authority,
      hosts: ['127.0.0.1', 'localhost'],
      fromMs,
      days: 10,
      ...overrides
    })
    const broker = await startBroker({
      memory: true,
      config: {
        listeners: 'SASL_SSL://127.0.0.1:0',
        'ssl.keystore.certificate.chain': own.certificate,
        'ssl.keystore.key': own.key,
        'sasl.enabled.mechanisms': 'PLAIN',
        'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="${PASSWORD}";`
      }
    })
    try {
      for (const [name, runClient] of Object.entries({ kcat, kafkaJs, java })) {
        const output = await runClient({ bootstrap: broker.bootstrap, ca: fileOf(ca), password })
        if (typeof output === 'object') console.log(`SKIP ${name}: ${output.skip}`)
        else
          expect(
            quoted(why).some(text => output.includes(text)),
            `${name}: ${output}`
          ).toBe(true)
      }
    } finally {
      await broker.stop()
    }
  },
  300_000
)
