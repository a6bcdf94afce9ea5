// Tables of the AddRaftVoter request and response.
import { api, array, boolean, int16, int32, type Message, message, string, uint16, uuid } from '../schema/index.ts'

/** If `ackWhenCommitted` is false, the response may be sent before the change is committed. */
export const addRaftVoterRequest = message({
  name: 'AddRaftVoterRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [
    string('clusterId', { nullable: '0+' }),
    int32('timeoutMs'),
    int32('voterId'),
    uuid('voterDirectoryId'),
    array('listeners', [string('name'), string('host'), uint16('port')]),
    boolean('ackWhenCommitted', { since: 1, fallback: true })
  ]
})
export type AddRaftVoterRequest = Message<typeof addRaftVoterRequest>

export const addRaftVoterResponse = message({
  name: 'AddRaftVoterResponse',
  versions: '0-1',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', ignorable: true })
  ]
})
export type AddRaftVoterResponse = Message<typeof addRaftVoterResponse>

export const addRaftVoterApi = api({
  key: 80,
  name: 'AddRaftVoter',
  request: addRaftVoterRequest,
  response: addRaftVoterResponse
})
