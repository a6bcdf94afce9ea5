// Alert drills with broken, short-lived and too many connections.
import net from 'node:net'
import { type Address, parseBootstrap } from '@streambus/wire-client'
import { type DrillContext, DrillError, pause, type Scenario } from './scenario.ts'

/** Above the thresholds of the alerts ConnectionChurnHigh and HighNetworkErrors, respectively. */
const CHURN_PER_SECOND = 70
const ERRORS_PER_SECOND = 20
/** The most connections that one process can open without raising its file descriptor limit. */
const CONNECTIONS_MAX = 900
/** A frame length prefix of 2 GiB, which the broker rejects. */
const OVERSIZED_LENGTH = Buffer.from([0x7f, 0xff, 0xff, 0xff])

function open({ bootstrap }: DrillContext): net.Socket {
  const [address] = parseBootstrap(bootstrap)
  const socket = net.connect({ ...(address as Address) })
  // Some drills expect their connections to be refused or reset.
  socket.on('error', () => {})
  return socket
}

/** Opens `perSecond` connections a second until the drill ends, and calls `use` on each once it is connected. */
async function openSteadily(stage: DrillContext, perSecond: number, use: (socket: net.Socket) => void): Promise<void> {
  const { signal } = stage
  while (!signal.aborted) {
    const socket = open(stage)
    socket.once('connect', () => use(socket))
    socket.setTimeout(10_000, () => socket.destroy())
    await pause(1_000 / perSecond, signal)
  }
}

async function exhaustConnections(stage: DrillContext): Promise<void> {
  const limit = await connectionLimit(stage)
  if (limit > CONNECTIONS_MAX) {
    throw new DrillError(
      `the broker accepts ${limit} connections, this holds at most ${CONNECTIONS_MAX}: start it with --set max.connections=200`
    )
  }
  const held = new Set<net.Socket>()
  stage.say(`takes all ${limit} connections, and asks for three more every second`)
  try {
    while (!stage.signal.aborted) {
      for (let missing = limit + 3 - held.size; missing > 0; missing--) {
        const socket = open(stage)
        held.add(socket)
        socket.once('close', () => held.delete(socket))
      }
      await pause(1_000, stage.signal)
    }
  } finally {
    for (const socket of held) socket.destroy()
  }
}

async function connectionLimit({ adminUrl }: DrillContext): Promise<number> {
  if (adminUrl === null) throw new DrillError('how many connections the broker accepts only its admin port says')
  const text = await (await fetch(`${adminUrl}/metrics`)).text()
  const limits = [...text.matchAll(/^streambus_connections_limit\{.*\} (\S+)$/gm)].map(([, limit]) => Number(limit))
  if (limits.length === 0) throw new DrillError(`${adminUrl}/metrics has no streambus_connections_limit`)
  return Math.min(...limits)
}

export const connectionScenarios: readonly Scenario[] = [
  {
    name: 'network-errors',
    alerts: ['HighNetworkErrors'],
    does: `sends ${ERRORS_PER_SECOND} unreadable requests a second, each on a connection of its own`,
    needs: [],
    minutes: 12,
    run: stage => openSteadily(stage, ERRORS_PER_SECOND, socket => void socket.write(OVERSIZED_LENGTH))
  },
  {
    name: 'churn',
    alerts: ['ConnectionChurnHigh'],
    does: `opens and closes ${CHURN_PER_SECOND} connections a second`,
    needs: [],
    minutes: 17,
    run: stage => openSteadily(stage, CHURN_PER_SECOND, socket => void socket.end())
  },
  {
    name: 'connections',
    alerts: ['ConnectionsNearLimit', 'ConnectionsRejected'],
    does: 'takes every connection that the broker accepts, and asks for more',
    needs: [],
    minutes: 12,
    run: exhaustConnections
  }
]
