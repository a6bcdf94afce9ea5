// Tables of the AlterReplicaLogDirs request and response.
import { api, array, int16, int32, type Message, message, string } from '../schema/index.ts'

export const alterReplicaLogDirsRequest = message({
  name: 'AlterReplicaLogDirsRequest',
  versions: '1-2',
  flexible: '2+',
  fields: [array('dirs', [string('path'), array('topics', [string('name'), array('partitions', 'int32')])])]
})
export type AlterReplicaLogDirsRequest = Message<typeof alterReplicaLogDirsRequest>

export const alterReplicaLogDirsResponse = message({
  name: 'AlterReplicaLogDirsResponse',
  versions: '1-2',
  flexible: '2+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    array('results', [string('topicName'), array('partitions', [int32('partitionIndex'), int16('errorCode')])])
  ]
})
export type AlterReplicaLogDirsResponse = Message<typeof alterReplicaLogDirsResponse>

export const alterReplicaLogDirsApi = api({
  key: 34,
  name: 'AlterReplicaLogDirs',
  request: alterReplicaLogDirsRequest,
  response: alterReplicaLogDirsResponse
})
