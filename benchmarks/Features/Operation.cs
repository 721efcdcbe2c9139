using System.Linq.Expressions;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>A request, independent of the interface that sends it. Its answer is a list of ids, or one count.</summary>
internal abstract record Operation(CollectionSpec Collection)
{
    /// <summary>Runs before the operation, and is not timed.</summary>
    public virtual Operation? Setup => null;

    /// <summary>A query that runs after a write, whose answer is checked instead.</summary>
    public virtual Query? ReadBack => null;

    /// <summary>Writes are sent one at a time, and reads four at a time.</summary>
    public virtual bool IsWrite => false;

    /// <summary>False for an operation that takes too long for rounds, and is measured once.</summary>
    public virtual bool IsRepeated => true;

    /// <summary>Throws if the answer is wrong. By default it must have each row of the collection once.</summary>
    public virtual void Check(Workload workload, long[] answer) => ExpectIds(Collection.Rows(workload), answer);

    protected static void Expect(bool holds, string expected, object found)
    {
        if (!holds)
        {
            throw new InvalidOperationException($"expected {expected}, found {found}");
        }
    }

    protected static void ExpectIds(Document[] rows, long[] answer) =>
        Expect(answer.Order().SequenceEqual(rows.Select(d => d.Id).Order()), $"the ids of {rows.Length} rows", $"{answer.Length} others");

    protected static void ExpectAmong(IEnumerable<Document> matching, long[] answer)
    {
        var valid = matching.Select(d => d.Id).Intersect(answer).Count();
        Expect(valid == answer.Length, "different rows that match", $"{answer.Length - valid} others");
    }
}

/// <param name="Text">The value of <c>order_by_fields</c>.</param>
internal sealed record Ordering(string Text, Expression<Func<Document, object?>> Key)
{
    public bool IsDescending => Text.EndsWith(":desc", StringComparison.Ordinal);

    public IEnumerable<object?> Keys(IEnumerable<Document> rows) => rows.Select(Key.Compile());

    public IEnumerable<object?> SortedKeys(IEnumerable<Document> rows) => IsDescending ? Keys(rows).OrderDescending() : Keys(rows).Order();
}

internal sealed record Query(CollectionSpec Collection, Condition Filter) : Operation(Collection)
{
    public int? Limit { get; init; }

    public int Offset { get; init; }

    public Ordering? Order { get; init; }

    public bool AllFields { get; init; }

    public bool IsCount { get; init; }

    public string Output => IsCount ? "count(*)" : "id";

    public override void Check(Workload workload, long[] answer)
    {
        var matching = Collection.Rows(workload).Where(Filter.Holds).ToList();
        if (IsCount)
        {
            Expect(answer.Single() == matching.Count, $"a count of {matching.Count}", answer[0]);
            return;
        }

        var rows = Math.Clamp(matching.Count - Offset, 0, Limit ?? int.MaxValue);
        Expect(answer.Length == rows, $"{rows} rows", answer.Length);
        ExpectAmong(matching, answer);
        if (Order is not null)
        {
            var found = Order.Keys(answer.Select(id => workload.Documents[id])).ToList();
            Expect(found.SequenceEqual(Order.SortedKeys(matching).Skip(Offset).Take(rows)), Order.Text, string.Join(", ", found));
        }
    }
}

internal enum WriteKind
{
    Insert,
    Upsert,
    PartialUpsert,
}

/// <param name="Documents">All have the same version.</param>
internal sealed record Write(CollectionSpec Collection, WriteKind Kind, Document[] Documents) : Operation(Collection)
{
    public override bool IsWrite => true;

    public override Query ReadBack
    {
        get
        {
            var version = Documents[0].Version;
            var filter = Kind == WriteKind.Insert
                ? Condition.OfKeys(Documents)
                : Condition.Of($"version == {version}", d => d.Version == version);
            return new Query(Collection, filter);
        }
    }

    public IEnumerable<Field> Fields =>
        Collection.WrittenFields.Where(f => Kind != WriteKind.PartialUpsert || f.IsPrimary || f.Name == "version");

    public override void Check(Workload workload, long[] answer) => ExpectIds(Documents, answer);
}

/// <summary>Deletes rows that its setup inserts.</summary>
internal sealed record Delete(CollectionSpec Collection, Document[] Documents, Condition Filter) : Operation(Collection)
{
    public override bool IsWrite => true;

    public override Operation Setup => new Write(Collection, WriteKind.Insert, Documents);

    public override Query ReadBack => new(Collection, Condition.OfKeys(Documents));

    public override void Check(Workload workload, long[] answer) => ExpectIds([], answer);
}

/// <summary>A write and then a query, timed together.</summary>
internal sealed record ReadAfterWrite(Write Write, Query Query) : Operation(Query.Collection)
{
    public override bool IsWrite => true;

    public override void Check(Workload workload, long[] answer) => Query.Check(workload, answer);
}

/// <summary>Reads all rows with a query iterator.</summary>
internal sealed record Scan(CollectionSpec Collection, bool AllFields) : Operation(Collection);

/// <summary>Receives all rows from a subscription: as its snapshot, or from the log of a new collection.</summary>
internal sealed record Subscribe(CollectionSpec Collection, bool FromLog) : Operation(Collection)
{
    public override bool IsRepeated => !FromLog;
}

/// <summary>An operation that produces a whole collection, and answers with its count.</summary>
internal abstract record BulkOperation(CollectionSpec Collection) : Operation(Collection)
{
    public override bool IsRepeated => false;

    public override void Check(Workload workload, long[] answer) =>
        new Query(Collection, Condition.None) { IsCount = true }.Check(workload, answer);
}

/// <summary>Creates, fills, flushes and indexes the collection that later features use.</summary>
internal sealed record Load(CollectionSpec Collection) : BulkOperation(Collection);

internal sealed record Import(string Extension) : BulkOperation(Collections.Flat);

/// <param name="Run">Gets the collection's name, and returns the number of rows in the result.</param>
internal sealed record Maintain(CollectionSpec Collection, Func<FeatureServer, string, Task<long>> Run) : BulkOperation(Collection);

/// <param name="Run">Gets the collection's name, changes the catalog and reverts that. Returns whether the change was visible.</param>
internal sealed record ChangeCatalog(CollectionSpec Collection, Func<FeatureServer, string, Task<bool>> Run) : Operation(Collection)
{
    public override bool IsWrite => true;

    public override void Check(Workload workload, long[] answer) => Expect(answer is [1], "the change to be visible", "the old catalog");
}
