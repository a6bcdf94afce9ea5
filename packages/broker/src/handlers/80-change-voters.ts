// Handles AddRaftVoter v0–1 and RemoveRaftVoter v0: changes the voters of the metadata quorum (KIP-853).

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { addRaftVoterApi, type RemoveRaftVoterRequest, removeRaftVoterApi } from '@streambus/protocol'
import type { VoterChange } from '../controller/quorum/quorum-admin.ts'
import { standardError } from './errors.ts'
import { type HandlerOf, handler, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'

type VoterServices = Services<'quorumAdmin' | 'image'>

export function addRaftVoterHandler(services: VoterServices): HandlerOf<typeof addRaftVoterApi> {
  return handler(addRaftVoterApi, (request, { access }) => changeVoter(services, { ...request, kind: 'add' }, access))
}

export function removeRaftVoterHandler(services: VoterServices): HandlerOf<typeof removeRaftVoterApi> {
  return handler(removeRaftVoterApi, (request, { access }) =>
    changeVoter(services, { ...request, kind: 'remove' }, access)
  )
}

async function changeVoter(
  { quorumAdmin, image }: VoterServices,
  request: RemoveRaftVoterRequest & Pick<VoterChange, 'kind'>,
  access: RequestContext['access']
) {
  const { kind, clusterId, voterId: nodeId, voterDirectoryId: directoryId } = request
  if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) return standardError('CLUSTER_AUTHORIZATION_FAILED')
  if (clusterId !== null && clusterId !== image.clusterId) return standardError('INCONSISTENT_CLUSTER_ID')
  const { errorCode, errorMessage } = await quorumAdmin.changeVoter({ kind, nodeId, directoryId })
  return { errorCode, errorMessage: errorMessage || null }
}
