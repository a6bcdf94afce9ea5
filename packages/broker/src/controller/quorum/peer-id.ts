// Builds the id under which a broker takes part in the metadata quorum.

import type { PeerId } from '../../rpc/peer-calls.ts'
import type { QuorumMember } from './metadata-quorum.ts'

export function peerIdOf({ nodeId, directoryId }: QuorumMember): PeerId {
  return `${nodeId}-${directoryId}`
}
