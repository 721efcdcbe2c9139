namespace MiniMilvus.Core.Rows;

/// <summary>Verifies each row of a mapped column before its first use (Q19). Two threads may verify a block twice.</summary>
/// <param name="isVerified">One flag per row, shared by the mappings of one file.</param>
/// <param name="verifyBlockOf">Returns the rows of the block that holds a row, or throws if it is damaged.</param>
internal sealed class RowVerifier(bool[] isVerified, Func<int, Range> verifyBlockOf)
{
    private bool _isComplete;

    public void Verify(int row)
    {
        if (!isVerified[row])
        {
            isVerified.AsSpan(verifyBlockOf(row)).Fill(true);
        }
    }

    public void Verify(int first, int count)
    {
        if (_isComplete || !isVerified.AsSpan(first, count).Contains(false))
        {
            return;
        }

        for (var row = first; row < first + count; row++)
        {
            Verify(row);
        }
    }

    public void VerifyAll()
    {
        Verify(0, isVerified.Length);
        _isComplete = true;
    }
}
