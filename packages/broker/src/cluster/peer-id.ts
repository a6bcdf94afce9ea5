// Builds the id under which a broker takes part in the metadata quorum.
import type { QuorumMember } from '../controller/metadata-quorum.ts'
import type { PeerId } from './peer-calls.ts'

export function peerIdOf({ nodeId, directoryId }: QuorumMember): PeerId {
  return `${nodeId}-${directoryId}`
}
