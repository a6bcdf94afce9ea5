// The clusters for the service workload: StreamBus from a checkout, a running Apache Kafka, and a bare Node reference.
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import { freePort } from '@streambus/testkit'
import { bootstrapOf, discardBrokers, startBrokers } from '../broker-cluster.ts'
import { bundledCommand } from '../footprint.ts'
import { BARE } from '../kafka/aims.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import { LineProcess } from './client.ts'

export interface System {
  readonly name: string
  readonly bootstrap: string
  /** The process ids of the brokers. Empty if they are unknown. */
  readonly pids: readonly number[]
  /** The port on which each process opens Node's inspector after SIGUSR1. Empty for Kafka. */
  readonly inspectorPorts: readonly number[]
  close(): Promise<void>
}

function threeFreePorts(): Promise<number[]> {
  return Promise.all([freePort(), freePort(), freePort()])
}

/** `checkout` must have its dependencies installed. Default: this repository. */
export async function startStreamBus(name: string, checkout?: string): Promise<System> {
  const main = bundledCommand(checkout)
  const inspectorPorts = await threeFreePorts()
  // Earlier releases reject this setting, and the workload deletes no topic on these brokers.
  const environment = { STREAMBUS_DELETE_TOPIC_RETENTION_MS: undefined }
  const brokers = await startBrokers(id => ({
    main,
    environment,
    nodeArguments: [`--inspect-port=${inspectorPorts[id - 1]}`]
  }))
  const pids = brokers.map(({ pid }) => pid)
  return { name, bootstrap: bootstrapOf(brokers), pids, inspectorPorts, close: () => discardBrokers(brokers) }
}

export async function startFloor(): Promise<System> {
  const directory = temporaryDirectory('floor')
  const inspectorPorts = await threeFreePorts()
  const main = fileURLToPath(new URL('./floor-server.ts', import.meta.url))
  const servers = inspectorPorts.map(
    (port, index) => new LineProcess([process.execPath, `--inspect-port=${port}`, main, `${directory}/${index}.log`])
  )
  const ports = await Promise.all(servers.map(server => server.read()))
  await Promise.all(servers.map(server => server.request(ports.join(' '))))
  const bootstrap = ports.map(each => `127.0.0.1:${each.split(':')[0]}`).join()
  const close = async (): Promise<void> => {
    await Promise.all(servers.map(server => server.kill()))
    fs.rmSync(directory, { recursive: true, force: true })
  }
  return { name: BARE, bootstrap, pids: servers.map(({ pid }) => pid), inspectorPorts, close }
}
