namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// Yields the CPU periodically during a long loop over rows. Otherwise, the CPU-bound thread could delay a search for a whole scheduler
/// time slice.
/// </summary>
/// <param name="rowsPerYield">The number of rows between yields. Use 0 (never yield) if searches are waiting for the loop.</param>
internal readonly struct CooperativeYield(int rowsPerYield)
{
    private const int FloatsPerYield = 64 * 1024;

    /// <summary>Chooses the yield interval for a loop that reads each vector once.</summary>
    public static CooperativeYield Of(int dimension) => new(Math.Max(1, FloatsPerYield / dimension));

    /// <summary>Called after each row.</summary>
    public void After(int row)
    {
        if (rowsPerYield > 0 && row % rowsPerYield == 0) Thread.Yield();
    }
}
