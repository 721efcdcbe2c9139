using System.Runtime.CompilerServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Quantized;

/// <summary>
/// Verifies the int8 vectors and neighbor lists of a mapped graph as a search reaches them (Q19). The remaining sections, a ninth of the
/// file, are verified by the constructor: a single search reads sign bits from most of their pages.
/// </summary>
internal sealed unsafe class GraphVerifier
{
    private readonly BlockVerifier _blocks;
    private readonly RowVerifier _lists;
    private readonly int _codesAt, _codeBytes;

    public GraphVerifier(QuantizedLayout layout, byte* start, BlockVerifier blocks)
    {
        var records = new QuantizedRecords(layout, start, layout.Rows);
        (_blocks, _codeBytes) = (blocks, layout.CodeBytes);
        _codesAt = blocks.OffsetOf(new ReadOnlySpan<byte>(records.Code(0), 1));
        blocks.Verify(new ReadOnlySpan<byte>(start + layout.CentroidOffset, (int)(layout.TotalBytes - layout.CentroidOffset)));
        BitSet? isDuplicate = null;
        blocks.Validate(() => isDuplicate = QuantizedGraphCheck.CheckEntriesAndDuplicates(layout, start, source: null));
        _lists = new RowVerifier(new bool[layout.Rows], node =>
        {
            blocks.Verify(new ReadOnlySpan<int>(records.Links(node), records.Slots));
            blocks.Validate(() => QuantizedGraphCheck.CheckLinks(records, node, isDuplicate));
            return node..(node + 1);
        });
    }

    public void VerifyLinks(int node) => _lists.Verify(node);

    public void VerifyCode(int node) => _blocks.Verify(OffsetOf(node), _codeBytes);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void VerifyCodes(int* nodes, int count)
    {
        bool areVerified = true;
        for (int i = 0; i < count; i++)
        {
            if (_blocks.IsVerified(OffsetOf(nodes[i]), _codeBytes)) continue;
            _blocks.Prefetch(OffsetOf(nodes[i]), _codeBytes); // The disk reads all missing pages in parallel.
            areVerified = false;
        }

        for (int i = 0; i < count && !areVerified; i++) VerifyCode(nodes[i]);
    }

    /// <summary>For a scan, which usually finds the whole range of its rows verified.</summary>
    public void VerifyAscendingCodes(int* rows, int count)
    {
        if (count > 0 && !_blocks.IsVerified(OffsetOf(rows[0]), (rows[count - 1] - rows[0] + 1) * _codeBytes)) VerifyCodes(rows, count);
    }

    private int OffsetOf(int node) => _codesAt + (node * _codeBytes);
}
