using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Growing;

namespace MiniMilvus.QueryNode.Tests;

public sealed class GrowingKeysTests
{
    /// <summary>
    /// A read by key that comes while the key gets a new row goes on to the rows before it, and to no row of another key. More readers than
    /// processors stop the writer anywhere.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Readers_beside_the_writer_find_the_row_before_the_newest(bool isText)
    {
        const int Rows = 1_000_000;
        var (keys, key) = (new GrowingKeys(), isText ? new EncodedKey("seven"u8.ToArray()) : new EncodedKey(7));
        keys.Add(key, 0);
        var (wrong, hasEnded) = (0, false);
        var readers = Enumerable.Range(0, 2 * Environment.ProcessorCount).Select(_ => new Thread(() =>
        {
            while (!Volatile.Read(ref hasEnded))
            {
                var row = keys.Newest(key);
                if (keys.PreviousRow(row) != row - 1)
                {
                    Interlocked.Increment(ref wrong);
                }
            }
        })).ToList();
        readers.ForEach(r => r.Start());
        for (var row = 1; row < Rows; row++)
        {
            keys.Add(key, row);
        }

        Volatile.Write(ref hasEnded, true);
        readers.ForEach(r => r.Join());
        Assert.Equal(0, wrong);
    }
}
