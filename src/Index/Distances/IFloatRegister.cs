using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Distances;

/// <summary>The operations on a SIMD register of floats, so that one kernel serves every width.</summary>
internal unsafe interface IFloatRegister<TVector> where TVector : unmanaged
{
    static abstract int Floats { get; }

    /// <summary>The number of partial sums that <see cref="FloatSums{TMetric}"/> keeps at this width.</summary>
    static abstract int PartialSums { get; }

    static abstract TVector Load(float* address);

    /// <summary>Loads a register, and clears all but its last <paramref name="count"/> lanes.</summary>
    static abstract TVector LoadLast(float* address, int count);

    static abstract TVector Add(TVector a, TVector b);

    static abstract TVector Subtract(TVector a, TVector b);

    static abstract TVector MultiplyAdd(TVector a, TVector b, TVector sum);

    /// <summary>The first steps of <see cref="Lanes"/>, which leave four lanes.</summary>
    static abstract Vector128<float> ReduceTo128(TVector sum);
}
