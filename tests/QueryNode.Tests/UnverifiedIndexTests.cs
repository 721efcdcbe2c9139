using MiniMilvus.Core.Errors;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Q19: a block holds random bytes until it is verified, so a search that skips a verification gets another answer.</summary>
public sealed class UnverifiedIndexTests
{
    public static TheoryData<string> Kinds => SampleIndex.Kinds;

    [Theory, MemberData(nameof(Kinds))]
    [Trait("Speed", "Slow")]
    public async Task Search_verifies_every_block_that_it_reads_and_leaves_others_unread(string kind)
    {
        var sample = await SampleIndex.OfAsync(kind);
        using var whole = sample.Format.Open(sample.Content, SampleIndex.Rows, sample.Vectors);
        var (blocks, fewest) = (BlockVerifier.BlocksOf(sample.Content.Length), int.MaxValue);
        for (var search = 0; search < 5 * SampleIndex.Searches; search++)
        {
            var verifier = new Revealing(sample.Content, new byte[sample.Content.Length]);
            using var index = Open(sample, verifier, whole.Growth);
            Assert.InRange(verifier.Count, 1, blocks / 5);
            Assert.Equal(SampleIndex.Search(whole, search), SampleIndex.Search(index, search));
            fewest = Math.Min(fewest, verifier.Count);
        }

        Assert.InRange(fewest, 1, blocks * 2 / 3);
    }

    [Theory, InlineData("graph"), InlineData("full-precision graph"), InlineData("sparse")]
    public async Task Malformed_links_and_lists_are_rejected_although_their_checksums_match(string kind)
    {
        var sample = await SampleIndex.OfAsync(kind);
        var content = sample.Content.ToArray();
        var (first, end) = kind switch
        {
            "graph" when QuantizedLayout.Parse(content) is var layout => (layout.ListsOffset, layout.CentroidOffset),
            "sparse" => (content.Length / 2, content.Length),
            _ => (GraphLayout.RecordsOffset, GraphLayout.Parse(content).RowsOffset),
        };
        content.AsSpan((int)first..(int)end).Fill(0x7F);
        using var index = Open(sample, new Revealing(content, new byte[content.Length]), growth: 0);
        Assert.Throws<MiniMilvusException>(() => Enumerable.Range(0, 60).Select(search => SampleIndex.Search(index, search)).ToList());
    }

    private static OpenedIndex Open(SampleIndex sample, Revealing verifier, float growth) =>
        sample.Format.OpenUnverified(verifier.Revealed, SampleIndex.Rows, sample.Vectors, new(verifier, growth));

    private sealed class Revealing : BlockVerifier
    {
        private readonly ReadOnlyMemory<byte> _content;

        public Revealing(ReadOnlyMemory<byte> content, byte[] revealed)
            : base(revealed)
        {
            (_content, Revealed) = (content, revealed);
            new Random(1).NextBytes(revealed);
        }

        public byte[] Revealed { get; }

        public int Count { get; private set; }

        public override void Prefetch(int start, int bytes)
        {
        }

        public override Exception Reject(string problem) => MiniMilvusException.Corrupted(problem);

        protected override void VerifyBlock(int block)
        {
            var range = (block * BlockBytes)..Math.Min(_content.Length, (block + 1) * BlockBytes);
            _content.Span[range].CopyTo(Revealed.AsSpan(range));
            Count++;
        }
    }
}
