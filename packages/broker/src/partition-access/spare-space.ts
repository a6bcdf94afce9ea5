// Reads how much disk space any broker has for new replicas.

import type { SpareSpace } from '../replica/log-dirs/space-watch.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { OtherBrokers, Services } from '../rpc/other-brokers.ts'

export interface SpareSpaceReaderOptions {
  readonly nodeId: number
  readonly peers: OtherBrokers
  readonly localSpace: () => SpareSpace | null
}

export class SpareSpaceReader {
  readonly #options: SpareSpaceReaderOptions

  constructor(options: SpareSpaceReaderOptions) {
    this.#options = options
  }

  /** Null if the broker does not respond or cannot read its disks. `unsupported` if it runs an earlier release. */
  async of(brokerId: number): Promise<SpareSpace | 'unsupported' | null> {
    const { nodeId, peers, localSpace } = this.#options
    if (brokerId === nodeId) return localSpace()
    try {
      return await peers.call(brokerId, 'spareSpace', [])
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return error.errorName === 'UNSUPPORTED_VERSION' ? 'unsupported' : null
    }
  }

  services(): Services {
    return new Map([['spareSpace', async () => this.#options.localSpace()]])
  }
}
