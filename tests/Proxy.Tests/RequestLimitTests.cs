using System.Buffers;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class RequestLimitTests // (Q11)
{
    private static readonly CancellationToken s_cancelled = new(canceled: true);

    [Fact]
    public async Task Insert_is_rejected_before_its_omitted_fields_are_filled_in()
    {
        await using var world = new Harness(new ProxyOptions { RequestBytesMax = 10_000 });
        await world.LoadedAsync(Create("c", fields: [Int64Key(autoId: true), VarChar("note", nullable: true), Vector()]));
        var answer = await world.Service.Insert(InsertOf("c", 1_000_000, Vectors("vector", 2, 0, 1)), world.Call());
        Assert.Contains("1000000 rows exceed 10000 bytes", answer.Status.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Parsing_inserted_geometries_observes_cancellation()
    {
        var shapes = new FieldData { Type = DataType.Geometry, Scalars = new() { GeometryWktData = new() { Data = { "POINT (1 1)" } } } };
        Assert.Throws<OperationCanceledException>(() => TextValues.Parse(shapes, NodaTime.DateTimeZone.Utc, s_cancelled));
    }

    [Fact]
    public async Task Highlighting_stops_at_the_deadline()
    {
        await using var world = new Harness();
        using var deadline = new CancellationTokenSource();
        var request = await HighlighterTests.RequestAsync(world, "test", HighlightType.Lexical, "{'highlight_search_text':true}");
        world.Node.BeforeAnswer = _ => deadline.CancelAsync();
        await Assert.ThrowsAsync<RpcException>(() => world.Service.Search(request, world.Call(ct: deadline.Token)));
    }

    [Theory]
    [InlineData(1, 600_000, "at most 1048576 characters")]
    [InlineData(11, 100_000, "more than 1048576 tokens")]
    public async Task RunAnalyzer_is_bounded(int texts, int words, string reason)
    {
        await using var world = new Harness();
        var text = ByteString.CopyFromUtf8(string.Concat(Enumerable.Repeat("a ", words)));
        var request = new RunAnalyzerRequest { AnalyzerParams = "{}", Placeholder = { Enumerable.Repeat(text, texts) } };
        Assert.Contains(reason, (await world.Service.RunAnalyzer(request, world.Call())).Status.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RunAnalyzer_stops_when_the_deadline_passes_between_texts()
    {
        await using var world = new Harness();
        using var deadline = new CancellationTokenSource();
        var isLastRead = false;
        using var second = new ObservedText(deadline.Cancel);
        using var last = new ObservedText(() => isLastRead = true);
        var request = new RunAnalyzerRequest { AnalyzerParams = "{}" };
        request.Placeholder.Add([ByteString.CopyFromUtf8("first"), second.Bytes, last.Bytes]);
        Assert.False(deadline.IsCancellationRequested);

        await Assert.ThrowsAsync<RpcException>(() => world.Service.RunAnalyzer(request, world.Call(ct: deadline.Token)));

        Assert.False(isLastRead);
    }

    [Theory]
    [InlineData("phrase_match", "phrase of at most 65536")]
    [InlineData("text_match", "65536 without whitespace")]
    public async Task Text_to_match_has_a_maximum_length(string function, string reason)
    {
        await using var world = new Harness();
        var text = VarChar("text");
        text.TypeParams.Add([Pair("enable_analyzer", "true"), Pair("enable_match", "true")]);
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector(), text]));
        var request = new DeleteRequest { CollectionName = "c", Expr = $"{function}(text, '{new string('a', 65_537)}')" };
        Refused((await world.Service.Delete(request, world.Call())).Status, 1100, ErrorCode.IllegalArgument, reason);
    }

    [Fact]
    public async Task Ordering_reads_a_repeated_field_once_and_observes_cancellation()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector()]));
        var schema = world.Catalog.Current.Collections.Values.Single().Schema;
        var order = OrderParser.Parse(RequestParams.Of([Pair("order_by_fields", "id:desc,id,id")]), schema)!;
        var column = new ScalarColumn<long>(Assert.Single(order.Fields), schema.PrimaryKey.Type, new long[] { 1, 2 });
        Assert.Equal([1, 0], order.Sort([column], [0, 1], CancellationToken.None));
        Assert.Throws<OperationCanceledException>(() => order.Sort([column], [0, 1], s_cancelled));
    }

    /// <summary>Reports when it is read, so that a deadline can pass in the middle of a request without a timer.</summary>
    private sealed class ObservedText(Action onRead) : MemoryManager<byte>
    {
        private readonly byte[] _text = "word"u8.ToArray();

        public ByteString Bytes => UnsafeByteOperations.UnsafeWrap(CreateMemory(_text.Length));

        public override Span<byte> GetSpan()
        {
            onRead();
            return _text;
        }

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
        }
    }
}
