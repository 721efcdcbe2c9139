namespace MiniMilvus.Woodpecker.Backends;

/// <summary>The backpressure that results from the free space on the log's disk.</summary>
/// <param name="Pressure">From 0 (enough free space) to 1. Appends are delayed in proportion.</param>
/// <param name="Rejection">Why appends are rejected, or null if they are accepted.</param>
internal readonly record struct DiskHeadroom(double Pressure, string? Rejection);
