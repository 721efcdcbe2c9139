using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Query;

/// <param name="Columns">The output fields, rows in the request's order, each key once (the newest row wins).</param>
/// <param name="Count">Rows found; for a count, every visible row.</param>
public sealed record RetrieveResult(ImmutableArray<Column> Columns, long Count, Timestamp Snapshot) : IReadResult;
