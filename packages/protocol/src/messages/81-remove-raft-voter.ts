// Tables of the RemoveRaftVoter request and response.
import { api, int16, int32, type Message, message, string, uuid } from '../schema/index.ts'

export const removeRaftVoterRequest = message({
  name: 'RemoveRaftVoterRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('clusterId', { nullable: '0+' }), int32('voterId'), uuid('voterDirectoryId')]
})
export type RemoveRaftVoterRequest = Message<typeof removeRaftVoterRequest>

export const removeRaftVoterResponse = message({
  name: 'RemoveRaftVoterResponse',
  versions: '0',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', ignorable: true })
  ]
})
export type RemoveRaftVoterResponse = Message<typeof removeRaftVoterResponse>

export const removeRaftVoterApi = api({
  key: 81,
  name: 'RemoveRaftVoter',
  request: removeRaftVoterRequest,
  response: removeRaftVoterResponse
})
