namespace MiniMilvus.Benchmarks.Features;

/// <param name="Type">As the REST API names it, or <see cref="Dynamic"/>.</param>
/// <param name="Value">Null for the output of a BM25 function.</param>
/// <param name="Parameters">The JSON object of the type's parameters.</param>
internal sealed record Field(string Name, string Type, Func<Document, object>? Value, object? Parameters = null)
{
    public const string Dynamic = "Dynamic";
    public const string Struct = "ArrayOfStruct";

    public bool IsPrimary { get; init; }

    public bool IsPartitionKey { get; init; }

    public string? Index { get; init; }

    public string? Metric { get; init; }
}

/// <summary>A collection that features use. Each has the Int64 field <c>id</c>, by which answers are checked.</summary>
internal sealed record CollectionSpec(string Name, params Field[] Fields)
{
    /// <summary>The rows that it is loaded with.</summary>
    public Func<Workload, Document[]> Rows { get; init; } = workload => workload.Documents;

    public bool IsFlushed { get; init; } = true;

    public bool HasPartitionPerTenant { get; init; }

    /// <summary>Whether the provider has this collection too, as records of <see cref="Document"/>.</summary>
    public bool IsInProvider { get; init; }

    public int? TtlSeconds { get; init; }

    public IEnumerable<Field> WrittenFields => Fields.Where(f => f.Value is not null);
}
