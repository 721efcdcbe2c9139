using MiniMilvus.Core.Texts;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>The tokens that insert messages carried for a field of a segment, in row order, until they are indexed. Thread-safe.</summary>
internal sealed class PendingTokens
{
    private readonly Lock _gate = new();
    private readonly Queue<(int FirstRow, AnalyzedTexts Texts)> _messages = [];
    private long _bytes;
    private volatile bool _isUsed;

    /// <summary>Whether any message has carried tokens.</summary>
    public bool IsUsed => _isUsed;

    public long Bytes => Volatile.Read(ref _bytes);

    public void Add(int firstRow, AnalyzedTexts texts)
    {
        var copy = texts.Copy();
        lock (_gate)
        {
            _messages.Enqueue((firstRow, copy));
            _bytes += copy.Bytes.Length;
            _isUsed = true;
        }
    }

    /// <summary>The oldest message, if it has the row.</summary>
    public (int FirstRow, AnalyzedTexts Texts)? Find(int row)
    {
        lock (_gate)
        {
            return _messages.TryPeek(out var oldest) && row >= oldest.FirstRow && row < oldest.FirstRow + oldest.Texts.Rows ? oldest : null;
        }
    }

    /// <summary>Removes the messages whose rows are all before a row.</summary>
    public void RemoveBefore(int row)
    {
        lock (_gate)
        {
            while (_messages.TryPeek(out var oldest) && oldest.FirstRow + oldest.Texts.Rows <= row)
            {
                _bytes -= _messages.Dequeue().Texts.Bytes.Length;
            }
        }
    }
}
