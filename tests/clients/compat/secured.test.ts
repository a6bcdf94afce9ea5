// Every client over TLS with every mechanism, against a broker of its own.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { makeCertificate } from '@streambus/base/certificates'
import { startBroker, type TempDir, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runOk } from './run.ts'
import type { Login, SecureRoundTrip } from './secured/entrance.ts'
import { AUDIENCE, ISSUER, type Issuer, startIssuer } from './secured/issuer.ts'
import { withKafkaJs, withPlatformatic } from './secured/javascript.ts'
import { withKcat } from './secured/kcat.ts'
import { removeCompiled, withConfluentPython, withFranzGo, withJava, withKafkaPython } from './secured/programs.ts'

const CLI = path.resolve(import.meta.dirname, '../../../packages/cli/bin/streambus.js')
const CLIENTS: Readonly<Record<string, SecureRoundTrip>> = {
  kcat: withKcat,
  KafkaJS: withKafkaJs,
  '@platformatic/kafka': withPlatformatic,
  'confluent-kafka for Python': withConfluentPython,
  'kafka-python': withKafkaPython,
  'franz-go': withFranzGo,
  Java: withJava
}
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
const PASSWORD = 'pass, word = 1'

let directory: TempDir
let issuer: Issuer
let broker: TestBroker
beforeAll(async () => {
  directory = tempDir('secured')
  issuer = await startIssuer()
  const fromMs = Date.now()
  const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs, days: 2 })
  const server = makeCertificate({
    commonName: 'broker',
    authority,
    hosts: ['127.0.0.1', 'localhost'],
    fromMs,
    days: 2
  })
  writeFileSync(path.join(directory.path, 'ca.pem'), authority.certificate)
  broker = await startBroker({
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0',
      'ssl.keystore.certificate.chain': server.certificate,
      'ssl.keystore.key': server.key,
      'sasl.enabled.mechanisms': MECHANISMS.join(','),
      'sasl.oauthbearer.jwks.endpoint.url': issuer.keysUrl,
      'sasl.oauthbearer.expected.issuer': ISSUER,
      'sasl.oauthbearer.expected.audience': AUDIENCE
    }
  })
  const [plain = ''] = broker.bootstrap.split(',')
  await runOk(process.execPath, [CLI, '-b', plain, 'user', 'add', 'ann'], { input: PASSWORD })
})
afterAll(async () => {
  await broker?.stop()
  issuer?.close()
  directory?.remove()
  removeCompiled()
})

function loginBy(mechanism: (typeof MECHANISMS)[number]): Login {
  if (mechanism !== 'OAUTHBEARER') return { mechanism, username: 'ann', password: PASSWORD }
  return { mechanism, token: issuer.token, tokenUrl: issuer.tokenUrl }
}

const cases = Object.entries(CLIENTS).flatMap(([name, enter]) => MECHANISMS.map(by => [name, by, enter] as const))

test.each(cases)(
  '%s authenticates with %s, writes and reads',
  async (name, mechanism, enter) => {
    const topic = `${name}-${mechanism}`.replaceAll(/[^a-zA-Z0-9-]/g, '-')
    const ca = path.join(directory.path, 'ca.pem')
    const bootstrap = broker.bootstrap.split(',')[1] as string
    const read = await enter({ bootstrap, ca, login: loginBy(mechanism), topic, value: `by ${mechanism}` })
    if (typeof read === 'string') console.log(`SKIP ${name}: ${read}`)
    else expect(read).toEqual([`by ${mechanism}`])
  },
  900_000
)
