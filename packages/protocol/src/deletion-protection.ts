// The topic setting with which StreamBus rejects DeleteTopics and DeleteRecords, for brokers and admin clients.

export const DELETION_PROTECTION = 'streambus.deletion.protection'

/** Whether a topic with these settings is protected. */
export function hasDeletionProtection(configs: ReadonlyMap<string, string | null> | undefined): boolean {
  return configs?.get(DELETION_PROTECTION)?.trim().toLowerCase() === 'true'
}

export function protectedTopicMessage(topic: string): string {
  return `topic ${topic} is protected from deletion; to delete it, first set ${DELETION_PROTECTION}=false on it`
}
