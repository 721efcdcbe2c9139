using System.Text.Json;
using System.Text.Json.Serialization;

namespace MiniMilvus.Proxy.Figures;

/// <summary>A row of the table of collections. A figure that is null is unknown.</summary>
/// <param name="Id">As text, because JavaScript rounds large numbers.</param>
/// <param name="Database">Null if names are withheld.</param>
/// <param name="Name">Null if names are withheld.</param>
internal sealed record CollectionFigures(string Id, string? Database, string? Name)
{
    /// <summary>With this key in <c>base.properties</c>, ShowCollections returns the figures under it in its status.</summary>
    public const string Key = "minimilvus.figures";

    /// <summary>loaded, partly loaded, loading or released.</summary>
    public string? State { get; init; }

    public long? Rows { get; init; }

    /// <summary>Whether <see cref="Rows"/> may include deleted or expired rows.</summary>
    public bool RowsEstimated { get; init; }

    /// <summary>The files of segments and indexes, and the memory of unflushed rows.</summary>
    public long? Bytes { get; init; }

    public long? UnflushedRows { get; init; }

    /// <summary>The pending rows of the index that is furthest behind.</summary>
    public long? UnindexedRows { get; init; }

    /// <summary>The newest insert or delete, in milliseconds since the Unix epoch; 0 if none is stored.</summary>
    public long? LastWriteMs { get; init; }

    /// <summary>Whether compaction may have removed the record of a later write.</summary>
    public bool LastWriteEstimated { get; init; }

    /// <summary>The named subscriptions, the slowest first.</summary>
    public IReadOnlyList<SubscriptionFigures>? Subscriptions { get; init; }

    /// <summary>Whether the caller lacks the privilege to see the figures.</summary>
    public bool IsDenied { get; init; }

    public static string ToJson(CollectionFigures[] table) => JsonSerializer.Serialize(table, FiguresJson.Default.CollectionFiguresArray);

    public static CollectionFigures[] Parse(string json) => JsonSerializer.Deserialize(json, FiguresJson.Default.CollectionFiguresArray)!;

    public CollectionFigures WithoutNames() =>
        this with { Database = null, Name = null, Subscriptions = Subscriptions?.Select(s => s with { Name = null }).ToList() };
}

internal sealed record SubscriptionFigures(string? Name, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] long LagMs);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(CollectionFigures[]))]
internal sealed partial class FiguresJson : JsonSerializerContext;
