using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd.Chaos;

internal enum Verb
{
    Insert,
    Upsert,
    Delete,
    Query,
    Count,
}

internal enum Outcome
{
    Succeeded,

    /// <summary>A retriable error, which promises that nothing was written.</summary>
    Rejected,

    /// <summary>A timeout or a broken connection. A write may take effect at any later time, or never.</summary>
    Unknown,

    /// <summary>An error that no fault explains, such as "collection not found".</summary>
    Unexpected,
}

/// <summary>One request in a history, as its client saw it. Times are measured on the test's clock.</summary>
/// <param name="Keys">The keys that it writes, or all keys that its filter matches.</param>
/// <param name="Version">The value that an insert or upsert stores in its rows, which is unique to the request.</param>
internal sealed record Operation(string Client, Verb Verb, IReadOnlyList<long> Keys, long Version, TimeSpan Begin)
{
    public TimeSpan End { get; init; }

    public Outcome Outcome { get; init; }

    public ConsistencyLevel Level { get; init; } = ConsistencyLevel.Strong;

    public bool UsesRest { get; init; }

    /// <summary>The proxy process that answered, if it is known and keeps Bounded reads monotonic.</summary>
    public string? Process { get; init; }

    /// <summary>The result of a query.</summary>
    public IReadOnlyList<(long Key, long Version)> Rows { get; init; } = [];

    /// <summary>The result of a count.</summary>
    public long Count { get; init; }

    public string Error { get; init; } = "";

    public bool IsWrite => Verb is Verb.Insert or Verb.Upsert or Verb.Delete;

    /// <summary>What a read finds after this write: its version, or null for no row.</summary>
    public long? Value => Verb == Verb.Delete ? null : Version;

    public override string ToString() => $"{Begin.TotalSeconds:0.000}-{End.TotalSeconds:0.000} s, {Client}: "
        + (Level == ConsistencyLevel.Strong ? $"{Verb} " : $"{Level} {Verb} ")
        + (IsWrite ? $"[{string.Join(", ", Keys)}]{(Value is null ? "" : $" = {Version}")}" : $"[{Keys[0]}..{Keys[^1]}]")
        + $" {Outcome} {Error}".TrimEnd();
}
