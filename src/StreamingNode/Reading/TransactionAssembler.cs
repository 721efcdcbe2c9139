using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Reading;

/// <summary>
/// Delivers each transaction atomically at its commit tick, or not at all (S10). A transaction's messages are contiguous in the log, so at
/// most one is open. If a read starts inside a transaction whose Begin was truncated, the remainder is no longer needed and is skipped. A
/// non-increasing tick is reported as corruption (W15).
/// </summary>
internal sealed class TransactionAssembler(PChannel channel, bool startsAnywhere = false)
{
    private bool _mayLackBegin = startsAnywhere;
    private readonly List<LogMessage> _uncommitted = [];
    private LogMessage? _begin;
    private Timestamp _last;

    /// <summary>The BeginTransaction message of the open transaction, or null if none is open.</summary>
    public LogMessage? OpenTransaction => _begin;

    /// <summary>The highest tick seen.</summary>
    public Timestamp LastTick => _last;

    /// <summary>Consumes the next message and outputs any that become deliverable, in order.</summary>
    public void Add(LogMessage message, List<LogMessage> deliver)
    {
        if (message.TimeTick <= _last)
        {
            throw MiniMilvusException.Corrupted(
                $"pchannel {channel}, entry {message.Position}: tick {message.TimeTick} follows {_last} (W15)");
        }

        _last = message.TimeTick;
        // If the read started inside a transaction, skip its messages up to and including the Commit or Rollback.
        if (_mayLackBegin)
        {
            _mayLackBegin = message.Transaction != Timestamp.Zero
                && message.Body is not (BeginTransactionBody or CommitTransactionBody or RollbackTransactionBody);
            if (message.Transaction != Timestamp.Zero && message.Body is not BeginTransactionBody)
            {
                return;
            }
        }

        switch (message.Body)
        {
            case BeginTransactionBody:
                Expect(message, _begin is null, "no open transaction");
                _begin = message;
                break;
            case CommitTransactionBody:
                Expect(message, _begin is not null, "an open transaction");
                foreach (var part in _uncommitted)
                {
                    deliver.Add(part with { CommitTick = message.TimeTick, ResumePosition = _begin!.Position });
                }

                EndTransaction();
                break;
            case RollbackTransactionBody:
                EndTransaction();
                break;
            default:
                if (message.Transaction == Timestamp.Zero)
                {
                    Expect(message, _begin is null, "Commit or Rollback first");
                    deliver.Add(message with { CommitTick = message.TimeTick, ResumePosition = message.Position });
                    break;
                }

                Expect(message, _begin?.TimeTick == message.Transaction, $"the Begin at {message.Transaction}");
                _uncommitted.Add(message);
                break;
        }
    }

    private void EndTransaction()
    {
        _uncommitted.Clear();
        _begin = null;
    }

    private void Expect(LogMessage message, bool condition, string expected)
    {
        if (!condition)
        {
            throw MiniMilvusException.Corrupted($"pchannel {channel}, entry {message.Position}: found {message.Type}, expected {expected}");
        }
    }
}
