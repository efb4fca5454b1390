/** The environment for a short-lived Go program such as Helm, which would collect garbage many times as it starts. */
export const FEWER_COLLECTIONS = { GOGC: "800", GOMEMLIMIT: "1GiB" } as const;
