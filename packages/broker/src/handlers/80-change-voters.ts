// Handles AddRaftVoter v0–1 and RemoveRaftVoter v0: changes the voters of the metadata quorum (KIP-853).
import {
  type AddRaftVoterRequest,
  type AddRaftVoterResponse,
  addRaftVoterApi,
  Errors,
  type RemoveRaftVoterRequest,
  type RemoveRaftVoterResponse,
  removeRaftVoterApi
} from '@streambus/protocol'
import type { QuorumAdmin, VoterChange } from '../controller/quorum/quorum-admin.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import type { AnyHandler, Handler, RequestContext } from './handler.ts'

export interface VoterDependencies {
  readonly quorumAdmin: Pick<QuorumAdmin, 'changeVoter'>
  readonly image: Pick<MetadataImage, 'clusterId'>
}

export function voterHandlers(dependencies: VoterDependencies): readonly AnyHandler[] {
  return [addRaftVoterHandler(dependencies), removeRaftVoterHandler(dependencies)]
}

export function addRaftVoterHandler(
  dependencies: VoterDependencies
): Handler<AddRaftVoterRequest, AddRaftVoterResponse> {
  return {
    api: addRaftVoterApi,
    handle: (request, { access }) => changeVoter(dependencies, { ...request, kind: 'add' }, access)
  }
}

export function removeRaftVoterHandler(
  dependencies: VoterDependencies
): Handler<RemoveRaftVoterRequest, RemoveRaftVoterResponse> {
  return {
    api: removeRaftVoterApi,
    handle: (request, { access }) => changeVoter(dependencies, { ...request, kind: 'remove' }, access)
  }
}

async function changeVoter(
  { quorumAdmin, image }: VoterDependencies,
  {
    kind,
    clusterId,
    voterId: nodeId,
    voterDirectoryId: directoryId
  }: RemoveRaftVoterRequest & Pick<VoterChange, 'kind'>,
  access: RequestContext['access']
) {
  const refused = ({ code: errorCode, message: errorMessage }: { code: number; message: string }) => ({
    errorCode,
    errorMessage
  })
  if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) return refused(Errors.CLUSTER_AUTHORIZATION_FAILED)
  if (clusterId !== null && clusterId !== image.clusterId) return refused(Errors.INCONSISTENT_CLUSTER_ID)
  const { errorCode, errorMessage } = await quorumAdmin.changeVoter({ kind, nodeId, directoryId })
  return { errorCode, errorMessage: errorMessage || null }
}
