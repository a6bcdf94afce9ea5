// Runs Schemathesis against the OpenAPI documents of the gateway and of the admin port.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import https from 'node:https'
import path from 'node:path'
import { Queue } from '@streambus/client/queue'
import { SpawnedBroker } from '@streambus/testkit'
import { run } from '../compat/run.ts'
import { GROUP, readLogs } from './kafka-log.ts'
import { installFromPypi, logTo, type Stage } from './stage.ts'

const TOPIC = 'orders'
const QUEUE = 'emails'
const CHECKS = [
  'not_a_server_error',
  'status_code_conformance',
  'content_type_conformance',
  'response_headers_conformance',
  'response_schema_conformance'
]
const RUN_MS_MAX = 30 * 60_000

interface Api {
  readonly name: string
  readonly url: string
  readonly authorization: string
  /** Values with which a request gets past 404 and 400, by `PARAMETER` or by `PATH PARAMETER`. */
  readonly validParameters: Readonly<Record<string, string | number>>
}

export async function openapi(stage: Stage): Promise<void> {
  const bin = await installFromPypi('schemathesis', '4.32.5')
  const broker = await SpawnedBroker.start({
    secure: true,
    topics: { [TOPIC]: { partitions: 3 } },
    config: { 'http.listener': 'https://127.0.0.1:0', 'auto.create.topics.enable': false },
    onOutput: logTo(stage, 'broker')
  })
  stage.cleanup.add('broker', () => broker.stop())
  const { username, password, adminToken, ca, caFile } = broker.credentials ?? assert.fail('the broker is not secured')
  await createResources(stage, broker)
  const gateway = {
    name: 'gateway',
    url: broker.httpUrl,
    authorization: `Basic ${btoa(`${username}:${password}`)}`,
    validParameters: { topic: TOPIC, partition: 1, from: 'earliest' }
  }
  const admin = {
    name: 'admin-api',
    url: broker.adminUrl,
    authorization: `Bearer ${adminToken}`,
    validParameters: {
      name: TOPIC,
      alert: 'BrokerDown',
      family: 'streambus_partition_end_offset',
      '/api/v1/groups/{id} id': GROUP,
      '/api/v1/queues/{id} id': QUEUE
    }
  }
  await check(stage, gateway, { bin, caFile })
  if ((await statusOf(admin, '/openapi.json', ca)) === 404) console.log('SKIPPED admin-api: it has no /openapi.json')
  else await check(stage, admin, { bin, caFile })
}

/** Records of each kind, a consumer group with offsets, and a job queue with a worker. */
async function createResources({ cleanup }: Stage, broker: SpawnedBroker): Promise<void> {
  await broker.produce(TOPIC, [{ key: 'a', value: 'text' }, { value: Buffer.from([0xff]) }, { value: null }])
  await readLogs(broker, [TOPIC])
  const queue = new Queue(QUEUE, broker.clients.queue)
  cleanup.add('queue', () => queue.close())
  await Promise.all([new Promise(resolve => queue.work(resolve)), queue.add('a job')])
}

function statusOf({ url, authorization }: Api, route: string, ca: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = { ca, headers: { authorization }, agent: false }
    https.get(url + route, options, response => resolve(response.resume().statusCode)).on('error', reject)
  })
}

async function check(stage: Stage, api: Api, { bin, caFile }: { bin: string; caFile: string }): Promise<void> {
  const directory = path.join(stage.directory, api.name)
  fs.mkdirSync(directory)
  const options = {
    url: api.url,
    header: `Authorization: ${api.authorization}`,
    'tls-verify': caFile,
    checks: CHECKS.join(),
    seed: stage.seed,
    'max-examples': stage.examples,
    'max-redirects': 0,
    'request-timeout': 30,
    'exclude-path-regex': '/diagnostics/'
  }
  const args = ['run', `${api.url}/openapi.json`, ...Object.entries(options).map(([name, text]) => `--${name}=${text}`)]
  const environment = {
    SCHEMATHESIS_HOOKS: path.join(import.meta.dirname, 'schemathesis_hooks.py'),
    PYTHONDONTWRITEBYTECODE: '1',
    VALID_PARAMETERS: JSON.stringify(api.validParameters),
    AUTHORIZATION: api.authorization,
    BASE_URL: api.url,
    CA_FILE: caFile
  }
  // Schemathesis writes its caches into the working directory.
  const command = ['-c', 'cd "$0" && exec "$@"', directory, path.join(bin, 'schemathesis'), '--no-color', ...args]
  const { code, stdout, stderr } = await run('sh', command, { environment, timeoutMs: RUN_MS_MAX })
  const output = stdout.toString() + stderr
  logTo(stage, `schemathesis-${api.name}`)(output)
  assert.equal(code, 0, `Schemathesis has failed on the ${api.name}:\n${output}`)
  checkCoverage(api, fs.readFileSync(path.join(directory, 'responses.jsonl'), 'utf8'))
}

/** A run proves little about an operation whose requests were all rejected. */
function checkCoverage({ name }: Api, log: string): void {
  const responses = log
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as { operation: string; status: number })
  const operations = Map.groupBy(responses, ({ operation }) => operation)
  const statuses = Object.entries(Object.groupBy(responses, ({ status }) => status))
  const counts = statuses.map(([status, each]) => `${each?.length} × ${status}`).join(', ')
  console.log(`${name}: ${responses.length} requests to ${operations.size} operations: ${counts}`)
  const rejected = [...operations].filter(([, each]) => each.every(({ status }) => status >= 300))
  assert.ok(rejected.length === 0, `no request has succeeded for ${rejected.map(([label]) => label).join(', ')}`)
}
