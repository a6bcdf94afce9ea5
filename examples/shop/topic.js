// Creates the topic of the orders. The queue creates its own topics.
import { Admin } from '@platformatic/kafka'
import { clientOptions, ORDERS_TOPIC } from './settings.js'

export async function createTopic() {
  const admin = new Admin({ ...clientOptions('setup'), retries: 0 })
  try {
    if ((await admin.listTopics()).includes(ORDERS_TOPIC)) return
    // With -1, the cluster chooses the replication factor: one replica per broker, up to three.
    await admin.createTopics({ topics: [ORDERS_TOPIC], partitions: 3, replicas: -1 })
  } catch (error) {
    // Another part of the shop may have created it in the meantime.
    if (!error.findBy?.('apiId', 'TOPIC_ALREADY_EXISTS')) throw error
  } finally {
    await admin.close()
  }
}
