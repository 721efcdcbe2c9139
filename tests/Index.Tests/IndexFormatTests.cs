using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

public sealed class IndexFormatTests
{
    private const int Rows = 600, Dimension = 16;
    private static readonly float[] s_values = Data.Uniform(1, Rows, Dimension), s_queries = Data.Uniform(2, 10, Dimension);
    private static readonly ContiguousVectors s_vectors = Data.Flat(MetricType.L2, Dimension, s_values);
    private static readonly FloatVectorColumn s_dense = new(default, Dimension, s_values);
    private static readonly TextAnalyzer s_analyzer = new(text => [new TextToken(text, 0, 0, 0)]);
    private static readonly IndexSearch s_search = new(10, 32) { Path = SearchPath.Walk };

    public static TheoryData<string> DenseTypes => [.. IndexKind.VectorTypes.Where(type => type != "FLAT")];

    public static TheoryData<string> SparseTypes => [IndexKind.Auto, .. IndexKind.SparseTypes];

    [Theory, MemberData(nameof(DenseTypes))]
    [Trait("Speed", "Slow")]
    public async Task Dense_index_finds_neighbors_and_uses_exactly_the_listed_options(string type)
    {
        using OpenedIndex opened = await BuildAndOpenAsync(s_dense, type);
        SearchStats usual = default;
        Assert.InRange(Data.Recall(opened.Dense!, s_queries, s_search, ref usual), 0.8, 1);

        TuningOptions effective = TuningOptions.None;
        foreach (TuningOptions option in Enum.GetValues<TuningOptions>())
        {
            SearchStats raised = default;
            Data.Recall(opened.Dense!, s_queries, Raise(option), ref raised);
            if (raised.DistanceComputations != usual.DistanceComputations) effective |= option;
        }

        Assert.Equal(FormatOf(s_dense.Type, type)!.Options, effective);
    }

    [Theory, MemberData(nameof(SparseTypes))]
    public async Task Sparse_index_finds_the_rows_of_a_term(string type)
    {
        ReadOnlyMemory<byte>[] rows = [.. Enumerable.Range(0, 5).Select(row => SparseVector.Encode([new((uint)row % 2, 1)]))];
        using OpenedIndex opened = await BuildAndOpenAsync(new SparseVectorColumn(default, rows), type);
        Assert.Equal(2, Assert.Single(opened.Sparse!.Value).CountRows(1));
    }

    [Fact]
    public async Task Text_index_is_recognized_by_its_type_and_not_by_its_id()
    {
        string[] texts = ["a", "b"];
        using OpenedIndex opened = await BuildAndOpenAsync(new StringColumn(default, texts), MatchIndexes.IndexType);
        var found = opened.Text!.Find(TextQuery.AnyOf(s_analyzer, "b", 1));
        Assert.Equal((false, true), (found[0], found[1]));
    }

    [Theory]
    [InlineData(DataType.FloatVector, "FLAT"), InlineData(DataType.BinaryVector, "BIN_IVF_FLAT"), InlineData(DataType.VarChar, "INVERTED")]
    public void Flat_binary_and_scalar_indexes_have_no_file(DataType field, string type) => Assert.Null(FormatOf(field, type));

    [Theory, InlineData("graph-1.bin", false), InlineData("graph-2-64.bin", true), InlineData("graph-3.bin", false)]
    public void Only_graphs_that_cannot_be_read_are_obsolete(string file, bool isObsolete) =>
        Assert.Equal(isObsolete, OpenedIndex.IsObsolete(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Golden", file))));

    [Theory]
    [InlineData("HNSW", -1), InlineData("IVF_FLAT", 0)]
    public async Task Pruning_keeps_the_nearer_rows_and_never_adds_work(string type, int workChange)
    {
        using OpenedIndex opened = await BuildAndOpenAsync(s_dense, type);
        Neighbor[] all = new Neighbor[s_search.K], near = new Neighbor[s_search.K];
        SearchStats usual = default, pruned = default;
        opened.Dense!.Search(s_vectors.Row(0), s_search, new(), all, ref usual);
        opened.Dense.Search(s_vectors.Row(0), s_search with { PruneBeyond = all[1].Distance }, new(), near, ref pruned);
        Assert.Equal(all[..2], near[..2]);
        Assert.Equal(workChange, Math.Sign(pruned.DistanceComputations - usual.DistanceComputations));
    }

    private static IndexSearch Raise(TuningOptions option) => option switch
    {
        TuningOptions.None => s_search,
        TuningOptions.Ef => new IndexSearch(s_search.K, 256) { Path = s_search.Path },
        TuningOptions.Probes => s_search with { Options = s_search.Options with { Probes = 12 } },
        _ => throw new NotSupportedException($"add a search that raises {option}"),
    };

    private static FieldSchema Field(DataType type) => new() { Id = new FieldId(100), Name = "f", Type = type, Dim = Dimension };

    private static IndexRecord Record(string type) => new() { Id = 1, Name = "i", Field = new FieldId(100), IndexType = type };

    private static IndexFormat? FormatOf(DataType field, string type) => IndexFormat.Of(Field(field), Record(type));

    private static async Task<OpenedIndex> BuildAndOpenAsync(Column column, string type)
    {
        IndexFormat format = FormatOf(column.Type, type)!;
        var build = new IndexBuild(column, IndexKind.Of(Field(column.Type), Record(type)), new Threads(), Workers: 1);
        BuiltIndex built = await format.BuildAsync(build with { Vectors = s_vectors, Analyzer = s_analyzer }, default);
        Assert.Throws<InvalidDataException>(() => format.Open(built.Content[..^8], column.Count, s_vectors));
        return format.Open(built.Content, column.Count, s_vectors);
    }
}
