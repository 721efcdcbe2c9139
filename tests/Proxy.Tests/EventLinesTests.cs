using System.Buffers;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Proxy.Tests;

public sealed class EventLinesTests
{
    [Fact]
    public async Task Events_that_are_sent_have_their_own_lines_whichever_others_were_measured()
    {
        var random = new Random(1);
        using var lines = new EventLines(takesInt64: true);
        var batch = new Queue<(Event Change, int Bytes)>();
        for (var i = 0; i < 300; i++)
        {
            var change = new Event { Timestamp = (ulong)i, Token = new string('t', random.Next(5) == 0 ? 100_000 : 10) };
            var bytes = lines.Measure(change);
            while (random.Next(2) == 0 && batch.TryDequeue(out var sent))
            {
                var expected = new ArrayBufferWriter<byte>();
                var written = new ArrayBufferWriter<byte>();
                SubscriptionText.WriteLine(expected, sent.Change);

                await lines.WriteAsync(sent.Change, written, default);

                Assert.Equal(expected.WrittenSpan, written.WrittenSpan);
                Assert.Equal(expected.WrittenCount, sent.Bytes);
            }

            if (random.Next(3) > 0)
            {
                batch.Enqueue((change, bytes));
            }
        }
    }
}
