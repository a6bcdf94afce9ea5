// The members that `startBroker`, `SpawnedBroker.start` and `startCluster` all return.
/// <reference lib="esnext.disposable" preserve="true" />

import { type ClientSettings, clientSettings } from '@streambus/client/client-settings'
import type { Registry } from 'prom-client'
import { Controls } from '../controls.ts'
import { type BrokerNode, urlsOf } from './broker-node.ts'
import type { Credentials } from './credentials.ts'
import type { Setup } from './setup.ts'

type RunningSetup = Pick<Setup, 'rig' | 'nodes' | 'secured' | 'dataDir' | 'registry' | 'fatal'>

/** A running broker or cluster. With `await using`, it stops at the end of the scope. */
export abstract class TestSetup extends Controls {
  /** The bootstrap servers, as a comma-separated list of 'host:port'. */
  readonly bootstrap: string
  /** The admin port's URL, 'http://host:port' (https with `secure`). In a cluster, it is the first broker's. */
  readonly adminUrl: string
  /** The base URL for schema registry clients. */
  readonly schemaRegistryUrl: string
  /** The HTTP gateway's URL if `config` has `http.listener`, or else ''. In a cluster, it is the first broker's. */
  readonly httpUrl: string
  /** The data directory. In a cluster, it has one subdirectory per broker. */
  readonly dataDir: string
  /** Connection settings by client library, with TLS and SASL if `secure` is set. */
  readonly clients: ClientSettings
  /** The generated TLS and SASL credentials, or null unless `secure` is set. */
  readonly credentials: Credentials | null
  /**
   * The prom-client registry with all broker metrics: `await broker.registry.metrics()`. It is the option `registry`,
   * if that was given. In a cluster, the label `instance` is the node id.
   */
  declare readonly registry: Registry
  /** The fatal error that stopped a broker, such as a failed fsync; otherwise null. */
  declare readonly fatal: Error | null
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.stop()

  /** @internal */
  constructor(setup: RunningSetup) {
    super(setup.rig)
    const { nodes, secured } = setup
    const kafka = nodes.map(node => urlsOf(node).kafka)
    const firstBrokerUrls = urlsOf(nodes[0] as BrokerNode)
    this.bootstrap = kafka.flat().join(',')
    this.adminUrl = firstBrokerUrls.adminUrl
    this.schemaRegistryUrl = firstBrokerUrls.schemaRegistryUrl
    this.httpUrl = firstBrokerUrls.httpUrl
    this.dataDir = setup.dataDir
    this.credentials = secured?.credentials ?? null
    const addresses = kafka.map(listeners => listeners[secured?.listener ?? 0] as string)
    this.clients = clientSettings(addresses, this.credentials)
    forwardGetters(this, setup, ['registry', 'fatal'])
  }

  /** Shuts down, and removes the data unless `dataDir` was given. Rejects if a fatal error has stopped a broker. */
  abstract stop(): Promise<void>

  /** Like `kill -9`: stops without an fsync or a clean shutdown marker. The data is kept. */
  abstract kill(): Promise<void>
}

/** @internal Defines getters on `target` that read `source`. They are enumerable, so a spread copies their values. */
export function forwardGetters<Source>(target: object, source: Source, names: readonly (keyof Source)[]): void {
  for (const name of names) Object.defineProperty(target, name, { enumerable: true, get: () => source[name] })
}
