// Message schemas of AlterReplicaLogDirs (34) and DescribeLogDirs (35).
import { api, array, boolean, int16, int32, int64, type Message, message, responseTo, string } from '../schema/index.ts'

export const alterReplicaLogDirsRequest = message({
  name: 'AlterReplicaLogDirsRequest',
  versions: '1-2',
  flexible: '2+',
  fields: [array('dirs', [string('path'), array('topics', [string('name'), array('partitions', 'int32')])])]
})
export type AlterReplicaLogDirsRequest = Message<typeof alterReplicaLogDirsRequest>

export const alterReplicaLogDirsResponse = responseTo(alterReplicaLogDirsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  array('results', [string('topicName'), array('partitions', [int32('partitionIndex'), int16('errorCode')])])
])
export type AlterReplicaLogDirsResponse = Message<typeof alterReplicaLogDirsResponse>

export const alterReplicaLogDirsApi = api(34, alterReplicaLogDirsRequest, alterReplicaLogDirsResponse)

/** Null topics mean all partitions of this broker. */
export const describeLogDirsRequest = message({
  name: 'DescribeLogDirsRequest',
  versions: '1-5',
  flexible: '2+',
  fields: [array('topics', [string('topic'), array('partitions', 'int32')], { nullable: '0+' })]
})
export type DescribeLogDirsRequest = Message<typeof describeLogDirsRequest>

/** `totalBytes` and `usableBytes` are −1 if unknown. */
export const describeLogDirsResponse = responseTo(describeLogDirsRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode', { since: 3, ignorable: true }),
  array('results', [
    int16('errorCode'),
    string('logDir'),
    array('topics', [
      string('name'),
      array('partitions', [int32('partitionIndex'), int64('partitionSize'), int64('offsetLag'), boolean('isFutureKey')])
    ]),
    int64('totalBytes', { since: 4, fallback: -1, ignorable: true }),
    int64('usableBytes', { since: 4, fallback: -1, ignorable: true }),
    boolean('isCordoned', { since: 5, fallback: false, ignorable: true })
  ])
])
export type DescribeLogDirsResponse = Message<typeof describeLogDirsResponse>

export const describeLogDirsApi = api(35, describeLogDirsRequest, describeLogDirsResponse)
