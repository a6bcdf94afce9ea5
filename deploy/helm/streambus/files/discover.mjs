// The init container: adds the rack and the external address of this pod to the broker's configuration file.
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const RETRY_MS = 2_000
const REQUEST_MS_MAX = 10_000

const { env } = process
const [source, target] = process.argv.slice(2)

/** @param {string} host */
function bracketed(host) {
  return host.includes(':') ? `[${host}]` : host
}

/** @param {string} path An object of the core API. */
async function read(path) {
  const server = `https://${bracketed(env.KUBERNETES_SERVICE_HOST)}:${env.KUBERNETES_SERVICE_PORT}`
  const response = await fetch(`${server}/api/v1/${path}`, {
    headers: { authorization: `Bearer ${fs.readFileSync(env.TOKEN_FILE, 'utf8').trim()}` },
    signal: AbortSignal.timeout(REQUEST_MS_MAX)
  })
  if (!response.ok) throw new Error(`GET ${path} returned ${response.status}: ${await response.text()}`)
  return response.json()
}

const readNode = () => read(`nodes/${env.NODE_NAME}`)
const readService = () => read(`namespaces/${env.POD_NAMESPACE}/services/${env.POD_NAME}-external`)

async function rack() {
  const value = (await readNode()).metadata.labels?.[env.RACK_LABEL]
  if (!value) throw new Error(`node ${env.NODE_NAME} has no label ${env.RACK_LABEL}`)
  return value
}

async function externalHost() {
  if (env.EXTERNAL_HOST) return env.EXTERNAL_HOST.replaceAll('{id}', env.BROKER_ID)
  if (env.EXTERNAL_TYPE === 'NodePort') {
    const { addresses = [] } = (await readNode()).status
    const [found] = ['ExternalIP', 'InternalIP'].flatMap(wanted => addresses.filter(({ type }) => type === wanted))
    if (!found) throw new Error(`node ${env.NODE_NAME} has no IP address`)
    return found.address
  }
  const [ingress] = (await readService()).status.loadBalancer?.ingress ?? []
  if (!ingress) throw new Error(`the load balancer of Service ${env.POD_NAME}-external has no address yet`)
  return ingress.hostname ?? ingress.ip
}

async function discover() {
  const settings = {}
  if (env.RACK_LABEL) settings['broker.rack'] = await rack()
  if (env.EXTERNAL_TYPE) {
    const port = env.EXTERNAL_PORT || (await readService()).spec.ports[0].nodePort
    settings['advertised.listeners'] = `${env.INTERNAL_LISTENER},EXTERNAL://${bracketed(await externalHost())}:${port}`
  }
  return settings
}

// PID 1 ignores SIGTERM unless it has a handler.
process.once('SIGTERM', () => process.exit(1))

// Retries here, because the kubelet's restart backoff grows to minutes while a load balancer is provisioned.
for (let lastProblem = ''; ; await sleep(RETRY_MS)) {
  try {
    const settings = await discover()
    fs.writeFileSync(target, JSON.stringify({ ...JSON.parse(fs.readFileSync(source, 'utf8')), ...settings }, null, 2))
    process.stdout.write(`${JSON.stringify(settings)}\n`)
    break
  } catch (error) {
    const problem = error.cause?.message ?? error.message
    if (problem !== lastProblem) process.stderr.write(`waiting: ${problem}\n`)
    lastProblem = problem
  }
}
