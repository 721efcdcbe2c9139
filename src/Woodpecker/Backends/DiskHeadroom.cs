namespace MiniMilvus.Woodpecker.Backends;

/// <param name="Pressure">From 0 (enough free space) to 1. Appends are delayed in proportion.</param>
/// <param name="Refusal">Why appends are rejected, or null if they are accepted.</param>
internal readonly record struct DiskHeadroom(double Pressure, string? Refusal);
