namespace MiniMilvus.Core.Catalog;

/// <summary>
/// The implicit index of each field with <c>enable_match</c>. Segment records list its files, but the collection record does not list the
/// index, so clients never see it.
/// </summary>
public static class MatchIndexes
{
    public const string IndexType = "TEXT_MATCH";

    /// <summary>Above every allocated id. It is not negative, because verify parses the id in a file name without a sign.</summary>
    private const long FirstId = 1_000_000_000_000_000;

    /// <summary>Files with positions have other ids, so that earlier releases, which cannot read them, ignore them.</summary>
    private const long FirstIdWithPositions = 2 * FirstId;

    public static long IdOf(FieldId field) => FirstIdWithPositions + field.Value;

    /// <summary>The index that a file serves. A text index of an earlier release serves until the segment has its replacement.</summary>
    internal static long IndexServedBy(this SegmentRecord segment, SegmentIndexRecord file) =>
        file.IndexId == FirstId + file.Field.Value && segment.Indexes.All(i => i.IndexId != IdOf(file.Field))
            ? IdOf(file.Field)
            : file.IndexId;

    public static bool IsMatchIndex(long indexId) => indexId >= FirstId;

    /// <summary>The declared indexes, followed by the implicit ones.</summary>
    public static IEnumerable<IndexRecord> AllIndexes(this CollectionRecord collection) =>
        collection.Indexes.Concat(collection.Schema.Fields.Where(f => f.IsMatched)
            .Select(f => new IndexRecord { Id = IdOf(f.Id), Name = f.Name, Field = f.Id, IndexType = IndexType }));
}
