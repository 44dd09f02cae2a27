### Model-translated; not yet reviewed by a native speaker.

shop-referral-noted = Der Empfehlungscode { $code } ist für diese Bestellung vermerkt.
