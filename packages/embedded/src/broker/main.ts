// Runs the broker of an embedded broker's process, for as long as an application has a lease on it.

import { once } from 'node:events'
import { assert, replaceWhole, withStartupWait } from '@streambus/base'
import { releasePorts } from '@streambus/base/free-port'
import { nodeDisk } from '@streambus/base/node'
import { type Addresses, ExitCode, runBroker } from '@streambus/broker'
import { localUrlOf } from '@streambus/broker/config'
import { killBroker } from '../broker-process.ts'
import { HEARTBEAT_MS } from '../lease.ts'
import {
  type BrokerRecord,
  embeddedFile,
  identityOf,
  type StartHeartbeat,
  type StartRequest,
  type StartResponse,
  UNRESPONSIVE_MS_MAX
} from '../protocol.ts'
import type { EmbeddedCredentials } from '../types.ts'
import { Leases } from './leases.ts'
import { applicationConfig, clientProperties, setUp } from './settings.ts'
import { takeDirectory } from './succession.ts'

const OWNER_ONLY_UMASK = 0o077
const IF_LOST = 'If it is lost, back the directory up, and restore it with --drop-user admin (docs/BACKUP.md)'

let heartbeats: NodeJS.Timeout | undefined

/** Resolves to the exit code. */
export async function runEmbedded(): Promise<number> {
  // The application has exited while this process was loading.
  if (!process.connected) return ExitCode.ok
  const leases = new Leases()
  process.once('disconnect', () => leases.spawnerLeft())
  // The application that reads stderr may exit first.
  process.stderr.on('error', () => {})
  leases.unused.addEventListener('abort', () => limitShutdown(leases))
  process.umask(OWNER_ONLY_UMASK)
  try {
    const [request] = (await once(process, 'message', { signal: leases.unused })) as [StartRequest]
    if (request.application !== undefined) beatUntilResponse()
    return await serve(request, leases)
  } catch (error) {
    await respond({ kind: 'failed', message: (error as Error).message })
    return ExitCode.failed
  }
}

async function serve(request: StartRequest, leases: Leases): Promise<number> {
  const config = await applicationConfig(request)
  const holder = await takeDirectory(request, config, leases.unused)
  if (holder !== null) return respond({ kind: 'locked', holder }).then(() => ExitCode.ok)
  const { flags, credentials } = await setUp(request, config)
  const { application = null, isTerminal = false } = request
  let failure: string | undefined
  const exitCode = await runBroker({
    flags,
    stopRequested: leases.unused,
    ...(application !== null && { logOutput: { write: line => leases.writeLog(line), isTerminal } }),
    // A developer at a terminal knows that the directory is new. In a service's log, it can reveal a missing volume.
    omittedEvents: new Set(['log_dir_new']),
    onStartFailure: message => void (failure = message),
    async onStarted(admin, _, addresses) {
      releasePorts()
      const { username, mechanism, password, passwordFile } = credentials
      if (!(await admin.hasPassword(username, mechanism, password)))
        throw new Error(`the user ${username} has another password: write it into ${passwordFile}. ${IF_LOST}`)
      publish(request, addresses, { credentials, lease: await leases.listen(application) })
      await respond({ kind: 'ready' })
    }
  })
  if (failure === undefined) return exitCode
  throw new Error(`${failure}\nAn embedded broker has no flags: settings go into the option config`)
}

/** A shutdown that never ends would keep the directory from the next broker. */
function limitShutdown(leases: Leases): void {
  setTimeout(() => {
    try {
      leases.writeLog(Buffer.from(`streambus: the broker has not shut down in ${UNRESPONSIVE_MS_MAX / 1000} s\n`))
    } finally {
      killBroker(process.pid)
    }
  }, UNRESPONSIVE_MS_MAX)
}

/** Writes the files through which applications and the CLI find this broker. */
function publish(
  { dataDir, settings, application }: StartRequest,
  { kafka, admin, schemaRegistry, http }: Addresses,
  { credentials, lease }: { readonly credentials: EmbeddedCredentials; readonly lease: BrokerRecord['lease'] }
): void {
  assert(kafka[0] !== undefined && admin !== null, 'an embedded broker has both ports')
  const ports = { kafka: kafka[0].port, admin: admin.port }
  const adminUrl = localUrlOf(admin)
  const directory = identityOf(dataDir)
  const record: BrokerRecord = {
    pid: process.pid,
    uid: process.getuid?.(),
    directory,
    settings,
    ports,
    boundPorts: [...kafka, admin, schemaRegistry, http].flatMap(address => address?.port ?? []),
    adminUrl,
    credentials,
    lease,
    application: application ?? null
  }
  const properties = clientProperties(dataDir, ports.kafka, credentials)
  const disk = withStartupWait(nodeDisk)
  replaceWhole(disk, embeddedFile(dataDir, 'client.properties'), Buffer.from(properties))
  replaceWhole(disk, embeddedFile(dataDir, 'broker.json'), Buffer.from(JSON.stringify(record)))
}

function beatUntilResponse(): void {
  const beat = (): void => void tellSpawner({ kind: 'starting', pid: process.pid })
  heartbeats = setInterval(beat, HEARTBEAT_MS)
  beat()
}

function respond(response: StartResponse): Promise<void> {
  clearInterval(heartbeats)
  return tellSpawner(response)
}

/** Ignores a failure, which means that the application has exited. */
function tellSpawner(message: StartHeartbeat | StartResponse): Promise<void> {
  return new Promise(resolve => void process.send?.(message, () => resolve()))
}
