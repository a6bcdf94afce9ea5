// A cluster of one broker without an inter-broker listener. Imports none of the network code.
import type { Clock } from '@streambus/base'
import { QuorumAdmin } from '../controller/quorum/quorum-admin.ts'
import { NO_OTHER_BROKERS } from '../rpc/other-brokers.ts'
import type { Peers } from './peers.ts'

export function singleBroker(clock: Clock): Peers {
  return {
    ...NO_OTHER_BROKERS,
    address: '',
    isJoining: false,
    clock,
    logClock: clock,
    agedMs: undefined,
    replication: null,
    network: null,
    survey: null,
    connect: ({ quorum, controller, cluster }) => ({
      controller,
      cluster,
      quorumAdmin: new QuorumAdmin({ quorum, clock, heardMs: () => null })
    }),
    serve() {},
    start: startLog => startLog(),
    async ready() {},
    async controlledShutdown() {},
    stop() {},
    onControllerActive() {},
    isUpToDate: async () => true,
    leadersSettled: () => null,
    lastContactMs: () => null,
    isInContact: () => false,
    mayBeFenced: () => false
  }
}
